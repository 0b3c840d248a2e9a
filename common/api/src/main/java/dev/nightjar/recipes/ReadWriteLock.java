/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

/**
 * A fair lock for many readers or one writer. Both sides are {@link Lock}s, and behave like any other when the connection
 * is suspended or the session is lost. Thread-safe.
 *
 * <p>Readers and writers share one queue, so a writer in it holds back later readers; see {@link Lock#tryLock(java.time.Duration)}
 * for the attempts that stay outside. The lock is <b>not reentrant</b>,
 * and can be neither upgraded nor downgraded: a holder that asks again may wait for itself. A {@link Lock} with the same
 * name counts as a writer.
 */
public final class ReadWriteLock {
    private final Lock read;
    private final Lock write;

    /**
     * Creates the lock object. Sends no request.
     *
     * @param name see {@link Lock#Lock(Session, String)}
     * @throws IllegalArgumentException if the name is empty
     */
    public ReadWriteLock(Session session, String name) {
        read = Lock.withLimit(session, name, QueueLayout.UNLIMITED);
        write = Lock.withLimit(session, name, 1);
    }

    /** Returns the lock that readers share. */
    public Lock readLock() {
        return read;
    }

    /** Returns the lock that excludes all readers and other writers. */
    public Lock writeLock() {
        return write;
    }
}
