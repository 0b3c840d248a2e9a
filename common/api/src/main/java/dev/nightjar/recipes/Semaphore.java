/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.time.Duration;
import java.util.Optional;

/**
 * A fair counting semaphore. Each permit is acquired and released like a {@link Lock}, and behaves like one when the
 * connection is suspended or the session is lost. The permits of a crashed process return with its session. Thread-safe.
 *
 * <pre>{@code
 * try (Ownership permit = new Semaphore(sessions.get(), "limits/exports", 3).acquire()) {
 *     export();
 * }
 * }</pre>
 *
 * <p>If processes disagree about the number of permits, the lowest number among the holders applies.
 */
public final class Semaphore {
    /** The largest number of permits. */
    public static final int MAX_PERMITS = 10_000;

    private final Lock lock;

    /**
     * Creates the semaphore object. Sends no request.
     *
     * @param name see {@link Lock#Lock(Session, String)}
     * @throws IllegalArgumentException if the name is empty, or {@code permits} is not from 1 to {@link #MAX_PERMITS}
     */
    public Semaphore(Session session, String name, int permits) {
        if (permits < 1 || permits > MAX_PERMITS) {
            throw new IllegalArgumentException("expected from 1 to " + MAX_PERMITS + " permits, got " + permits);
        }
        lock = Lock.withLimit(session, name, permits);
    }

    /** Waits for one permit; see {@link Lock#lock}. */
    public Ownership acquire() throws InterruptedException {
        return lock.lock();
    }

    /** Acquires a permit if one is free; see {@link Lock#tryLock()}. */
    public Optional<Ownership> tryAcquire() throws InterruptedException {
        return lock.tryLock();
    }

    /** Waits for one permit, with a timeout; see {@link Lock#tryLock(Duration)}. */
    public Optional<Ownership> tryAcquire(Duration timeout) throws InterruptedException {
        return lock.tryLock(timeout);
    }
}
