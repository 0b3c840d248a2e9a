/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Connects a {@link Store} to a library for metrics or tracing; see {@link Store#withObserver}. This one reports the
 * latency of each request:
 *
 * <pre>{@code
 * StoreObserver latency = operation -> {
 *     long start = System.nanoTime();
 *     return error -> record(operation, error == null, System.nanoTime() - start);
 * };
 * }</pre>
 *
 * <p>An implementation must be thread-safe, and should not block. What it throws affects neither requests, callbacks nor
 * other observers; the first such exception is logged.
 */
@FunctionalInterface
public interface StoreObserver {
    /**
     * Called before a request, on the thread that makes it. One observation covers all logins and retries of the
     * request. Watches, subscriptions and caches are not requests, but the reads that they make are.
     *
     * @param operation the name of the method, such as {@code put} or {@code renewLease}; {@code get} for any read of one
     *     key, and {@code scan} for each page of a scan
     */
    Observation start(String operation);

    /**
     * Captures the context of the calling thread, such as its current span, for the callbacks that the thread is
     * registering: those of a future from {@link AsyncStore}, the listener or subscriber of a watch or subscription, or
     * the listener of a {@link LocalCache}. Captures nothing by default.
     *
     * @return a function that makes that context current. A callback thread calls it before it runs such callbacks, and
     *     closes the result afterwards. For a listener, that happens any number of times
     */
    default Supplier<AutoCloseable> captureContext() {
        return () -> () -> {};
    }

    /** One request. Its methods are called once each, and possibly on different threads. */
    @FunctionalInterface
    interface Observation {
        /**
         * Returns the <a href="https://www.w3.org/TR/trace-context/">W3C Trace Context</a> headers that make the
         * server's span a child of the caller's; none by default. Only {@code traceparent} and {@code tracestate} are
         * sent, and only if they have at most 512 printable ASCII characters.
         */
        default Map<String, String> traceContext() {
            return Map.of();
        }

        /**
         * Called when the request has ended, before its method returns or its future completes. A cancelled future
         * completes first.
         *
         * @param error the exception that the caller gets, or null if the request has succeeded
         */
        void end(@Nullable Throwable error);
    }
}
