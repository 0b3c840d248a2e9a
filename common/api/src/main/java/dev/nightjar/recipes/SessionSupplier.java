/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import java.time.Duration;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Supplies a valid {@link Session} for as long as the application runs: the same one until it is lost, and then a new one.
 * Thread-safe.
 *
 * <p>Locks that were acquired with a lost session are not acquired again automatically. Ask for the session before each
 * acquisition:
 *
 * <pre>{@code
 * try (Ownership held = new Lock(sessions.get(), "locks/report").lock()) { ... }
 * }</pre>
 */
public final class SessionSupplier implements Supplier<Session>, AutoCloseable {
    private static final Duration MIN_ATTEMPT = Duration.ofSeconds(1);

    private final Store store;
    private final Duration ttl;
    private final Scheduler scheduler;

    // Guarded by this, which is not held during a request.
    private @Nullable Session current;
    private boolean closed;

    /**
     * Creates a supplier. Sends no request.
     *
     * @param ttl see {@link Session#open(Store, Duration)}
     * @throws IllegalArgumentException unless {@code ttl} is positive
     */
    public SessionSupplier(Store store, Duration ttl) {
        this(store, ttl, SystemScheduler.INSTANCE);
    }

    SessionSupplier(Store store, Duration ttl, Scheduler scheduler) {
        this.scheduler = scheduler;
        this.store = Objects.requireNonNull(store, "store");
        this.ttl = SessionLoop.checkTtl(ttl);
    }

    /** Returns the store that the sessions are opened on. */
    public Store store() {
        return store;
    }

    /**
     * Returns the current session, or opens one. It is shared, so do not close it.
     *
     * @throws UnavailableException if no session could be opened within the request timeout
     * @throws IllegalStateException if this is closed
     */
    @Override
    public Session get() {
        return get(() -> store);
    }

    /** Like {@link #get()}, with another timeout. The call may exceed the timeout by up to three seconds. */
    public Session get(Duration timeout) {
        long start = scheduler.nanoTime();
        return get(() -> {
            Duration left = timeout.minusNanos(scheduler.nanoTime() - start);
            return store.withTimeout(left.compareTo(MIN_ATTEMPT) > 0 ? left : MIN_ATTEMPT);
        });
    }

    private Session get(Supplier<Store> views) {
        Session valid = validOr(null);
        if (valid != null) {
            return valid;
        }
        Session opened = Session.open(store, ttl, views, scheduler);
        opened.setSupplier(this);
        try {
            valid = validOr(opened);
            return Objects.requireNonNull(valid);
        } finally {
            if (!opened.equals(valid)) {
                opened.close(); // another thread was faster
            }
        }
    }

    private synchronized @Nullable Session validOr(@Nullable Session replacement) {
        if (closed) {
            throw new IllegalStateException("the session supplier is closed");
        }
        if (current == null || !current.isValid()) {
            current = replacement;
        }
        return current;
    }

    /**
     * {@linkplain Session#close Closes} the current session, if any, so that the next call opens a new one. Use it after
     * revoking the lease by other means, as a test that resets its cluster does.
     */
    public void reset() {
        Session last;
        synchronized (this) {
            last = current;
            current = null;
        }
        if (last != null) {
            last.close();
        }
    }

    /** {@linkplain Session#close Closes} the current session. Idempotent. */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
        }
        reset();
    }
}
