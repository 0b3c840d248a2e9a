/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import dev.nightjar.StoreObserver;
import dev.nightjar.StoreObserver.Observation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls the observers of a store, and contains whatever they throw. Allocates nothing if there are none. Thread-safe.
 */
public final class Observers {
    public static final Observers NONE = new Observers(List.of());

    private static final Logger LOG = LoggerFactory.getLogger(Observers.class);
    private static final Observation UNOBSERVED = error -> {};
    private static final Scope NO_SCOPE = () -> {};
    private static final Context NO_CONTEXT = () -> NO_SCOPE;

    /** Other headers could replace the token, and an illegal or huge value could break the connection. */
    private static final List<String> TRACE_HEADERS = List.of("traceparent", "tracestate");

    private static final Pattern HEADER_VALUE = Pattern.compile("\\p{Print}{1,512}");

    private final List<StoreObserver> observers;
    private final AtomicBoolean warned = new AtomicBoolean();

    /** What the observers have captured on the thread that registered a callback. */
    @FunctionalInterface
    public interface Context {
        /** Makes the context current on this thread, until the scope is exited. */
        Scope enter();

        /** Returns a task that runs the given one in this context. */
        default BooleanSupplier wrap(BooleanSupplier task) {
            if (equals(NO_CONTEXT)) {
                return task;
            }
            return () -> {
                Scope scope = enter();
                try {
                    return task.getAsBoolean();
                } finally {
                    scope.exit();
                }
            };
        }
    }

    /** Restores the previous context of a thread. */
    @FunctionalInterface
    public interface Scope {
        void exit();
    }

    private Observers(List<StoreObserver> observers) {
        this.observers = observers;
    }

    public Observers with(StoreObserver observer) {
        List<StoreObserver> all = new ArrayList<>(observers);
        all.add(Objects.requireNonNull(observer, "observer"));
        return new Observers(all);
    }

    /** Starts an observation whose methods do not throw, and whose trace context is safe to send. */
    public Observation start(String operation) {
        if (observers.isEmpty()) {
            return UNOBSERVED;
        }
        List<Observation> started = new ArrayList<>(observers.size());
        Map<String, String> headers = new HashMap<>();
        for (StoreObserver observer : observers) {
            try {
                Observation observation = Objects.requireNonNull(observer.start(operation), "observation");
                started.add(0, observation);
                copyTraceHeaders(observation.traceContext(), headers);
            } catch (Throwable e) { // other JVM languages throw checked exceptions here
                report(e);
            }
        }
        return new Observation() {
            @Override
            public Map<String, String> traceContext() {
                return headers;
            }

            @Override
            public void end(@Nullable Throwable error) {
                for (Observation observation : started) {
                    try {
                        observation.end(error);
                    } catch (Throwable e) {
                        report(e);
                    }
                }
            }
        };
    }

    private static void copyTraceHeaders(Map<String, String> source, Map<String, String> target) {
        for (String name : TRACE_HEADERS) {
            String value = source.get(name);
            if (value != null && HEADER_VALUE.matcher(value).matches()) {
                target.put(name, value);
            }
        }
    }

    /** Captures the context of the calling thread. Entering and exiting it does not throw. */
    public Context captureContext() {
        if (observers.isEmpty()) {
            return NO_CONTEXT;
        }
        List<Supplier<AutoCloseable>> captured = new ArrayList<>(observers.size());
        for (StoreObserver observer : observers) {
            try {
                captured.add(observer.captureContext());
            } catch (Throwable e) {
                report(e);
            }
        }
        return () -> enter(captured, 0);
    }

    /** Enters the contexts from an index on. They are exited in reverse order. */
    private Scope enter(List<Supplier<AutoCloseable>> contexts, int index) {
        if (index == contexts.size()) {
            return NO_SCOPE;
        }
        try {
            AutoCloseable outer = contexts.get(index).get();
            Scope inner = enter(contexts, index + 1);
            return () -> {
                inner.exit();
                try {
                    outer.close();
                } catch (Throwable e) {
                    report(e);
                }
            };
        } catch (Throwable e) {
            report(e);
            return enter(contexts, index + 1);
        }
    }

    /** A broken observer fails for every request, which would flood the log. */
    private void report(Throwable failure) {
        if (warned.compareAndSet(false, true)) {
            LOG.warn("a StoreObserver threw an exception; further ones are logged at DEBUG", failure);
        } else {
            LOG.debug("a StoreObserver threw an exception", failure);
        }
    }
}
