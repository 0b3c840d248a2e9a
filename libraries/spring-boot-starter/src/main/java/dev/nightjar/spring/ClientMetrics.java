/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.AsyncStore;
import dev.nightjar.Store;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import java.lang.reflect.Method;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.ProxyFactory;

/** Reports the state of a connection, and times the requests of its store. Thread-safe. */
final class ClientMetrics implements MeterBinder {
    /** These methods send no request, or their work continues after they return. */
    private static final Set<String> UNTIMED = Set.of("isClosed", "watch", "subscribe", "cache", "scan");

    private final Connection connection;

    /** Lets the store exist before the application's registry, whose other binders may depend on the store. */
    private final CompositeMeterRegistry registries = new CompositeMeterRegistry();

    ClientMetrics(Connection connection) {
        this.connection = connection;
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        Gauge.builder("nightjar.client.connected", connection, it -> it.isConnected() ? 1 : 0)
                .description("Whether the client is connected to a member that is in contact with a quorum")
                .register(registry);
        registries.add(registry);
    }

    Store timedStore() {
        return timed(Store.class, connection.store());
    }

    private <T> T timed(Class<T> type, @Nullable Object target) {
        ProxyFactory factory = new ProxyFactory(type, (MethodInterceptor) this::intercept);
        factory.setTarget(target);
        return type.cast(factory.getProxy(type.getClassLoader()));
    }

    private @Nullable Object intercept(MethodInvocation call) throws Throwable {
        Method method = call.getMethod();
        if (method.getReturnType() == Store.class || method.getReturnType() == AsyncStore.class) {
            return timed(method.getReturnType(), call.proceed());
        }
        if (method.getDeclaringClass() == Object.class || UNTIMED.contains(method.getName())) {
            return call.proceed();
        }
        Timer.Sample sample = Timer.start(registries);
        Object result;
        try {
            result = call.proceed();
        } catch (RuntimeException e) {
            sample.stop(timer(method, e));
            throw e;
        }
        if (result instanceof CompletableFuture<?> future) {
            var unused = future.whenComplete((value, error) -> sample.stop(timer(method, error)));
        } else {
            sample.stop(timer(method, null));
        }
        return result;
    }

    private Timer timer(Method method, @Nullable Throwable error) {
        Throwable cause = error instanceof CompletionException ? error.getCause() : error;
        return Timer.builder("nightjar.client.requests")
                .description("The latency of requests, including retries")
                .tag("operation", method.getName())
                .tag("outcome", cause == null ? "success" : cause.getClass().getSimpleName())
                .register(registries);
    }
}
