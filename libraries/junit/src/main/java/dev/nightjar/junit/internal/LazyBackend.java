/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Starts a backend on first use, so that a handle can be passed around before JUnit's callbacks run. Thread-safe. */
public final class LazyBackend implements AutoCloseable {
    private final Supplier<Backend> starter;
    private final Set<Consumer<Runnable>> resetInterceptors = new CopyOnWriteArraySet<>();
    private @Nullable Backend backend;
    private volatile boolean closed;

    public LazyBackend(Supplier<Backend> starter) {
        this.starter = starter;
    }

    /** Returns the backend, after starting it if needed. */
    public synchronized Backend get() {
        if (closed) {
            throw new IllegalStateException("the Nightjar cluster is closed. If it has to outlive a test class, use"
                    + " @NightjarTest(scope = SHARED) or NightjarExtension.builder().shared()");
        }
        if (backend == null) {
            backend = starter.get();
        }
        return backend;
    }

    /** Starts the backend if it is not running. */
    public void start() {
        get();
    }

    /** Resets the cluster, through all interceptors. */
    public void reset() {
        Runnable reset = get()::reset;
        for (Consumer<Runnable> interceptor : resetInterceptors) {
            Runnable inner = reset;
            reset = () -> interceptor.accept(inner);
        }
        reset.run();
    }

    /** Adds an interceptor, which has to run each reset that it is given. */
    public void addResetInterceptor(Consumer<Runnable> interceptor) {
        resetInterceptors.add(interceptor);
    }

    public void removeResetInterceptor(Consumer<Runnable> interceptor) {
        resetInterceptors.remove(interceptor);
    }

    public synchronized boolean isRunning() {
        return backend != null && !closed;
    }

    public boolean isClosed() {
        return closed;
    }

    @Override
    public synchronized void close() {
        boolean wasOpen = !closed;
        closed = true;
        if (wasOpen && backend != null) {
            backend.close();
        }
    }
}
