/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.recipes;

import dev.nightjar.AsyncStore;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Result;
import dev.nightjar.Store;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** A view of a real store that records, delays or drops calls, also those of its derived views. Thread-safe. */
final class FaultyStore {
    private final Map<String, Fault> once = new ConcurrentHashMap<>();
    private final Map<String, Integer> completed = new ConcurrentHashMap<>();
    private final Store view;

    /** Runs in place of a call, which it can make now, later or never. */
    interface Fault {
        Object apply(Supplier<Object> call);
    }

    FaultyStore(Store store) {
        view = wrap(Store.class, store);
    }

    Store store() {
        return view;
    }

    void once(String method, Fault fault) {
        once.put(method, fault);
    }

    int completed(String method) {
        return completed.getOrDefault(method, 0);
    }

    /** Applies the next call, runs an action, and reports an unknown outcome. */
    void loseResponse(String method, Runnable meanwhile) {
        once(method, call -> {
            var _ = call.get();
            meanwhile.run();
            throw new OutcomeUnknownException("lost response", null);
        });
    }

    /** Holds back the next transaction, runs an action, and reports an unknown outcome. The result delivers it. */
    Supplier<Result.Txn> delayTxn(Runnable meanwhile) {
        CompletableFuture<Supplier<Object>> delayed = new CompletableFuture<>();
        once("txn", call -> {
            delayed.complete(call);
            meanwhile.run();
            throw new OutcomeUnknownException("delayed request", null);
        });
        return () -> (Result.Txn) delayed.resultNow().get();
    }

    private <T> T wrap(Class<T> type, T target) {
        return type.cast(Proxy.newProxyInstance(
                type.getClassLoader(), new Class<?>[] {type}, (_, method, arguments) -> {
                    String name = method.getName();
                    Fault fault = Objects.requireNonNullElse(once.remove(name), Supplier::get);
                    Object result = fault.apply(() -> invoke(method, target, arguments));
                    completed.merge(name, 1, Integer::sum);
                    if (result instanceof Store derived) {
                        return wrap(Store.class, derived);
                    }
                    return result instanceof AsyncStore async ? wrap(AsyncStore.class, async) : result;
                }));
    }

    private static Object invoke(Method method, Object target, Object[] arguments) {
        try {
            return method.invoke(target, arguments);
        } catch (ReflectiveOperationException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(e);
        }
    }
}
