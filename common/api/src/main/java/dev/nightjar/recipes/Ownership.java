/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.AuthException;
import dev.nightjar.Bytes;
import dev.nightjar.Compare;
import dev.nightjar.NightjarException;
import dev.nightjar.WatchListener;
import java.util.Optional;

/**
 * One acquisition of a {@link Lock} or of a permit, or one term of a leader. Thread-safe, and not tied to a thread.
 *
 * <p>A process can be paused just after it has checked {@link #isHeld}. So protect writes to the store with
 * {@link #guard}, and writes to other systems with {@link #token}.
 */
public sealed class Ownership implements AutoCloseable permits Leadership {
    final Contender contender;

    Ownership(Contender contender) {
        this.contender = contender;
    }

    /** Returns the session that the key is attached to. */
    public Session session() {
        return contender.session();
    }

    /** Returns the owner's key: the name, a slash and the lease id in hexadecimal, with a suffix for a {@link Semaphore} or {@link ReadWriteLock}. */
    public Bytes key() {
        return contender.key();
    }

    /**
     * Returns the fencing token: the create revision of the key, which is greater for each later owner. A resource
     * should reject tokens below the greatest that it has seen.
     */
    public long token() {
        return contender.revision();
    }

    /** Returns a condition that holds until the key is deleted. Use it in the namespace of the session's store. */
    public Compare guard() {
        return LockKeys.createdAt(key(), token());
    }

    /**
     * Returns true if this ownership has not been released and is not known to be lost. Reads the clock, like
     * {@link Session#isValid}.
     */
    public boolean isHeld() {
        return !contender.ended().hasFired() && session().isValid();
    }

    /**
     * Calls a listener once, on a thread of its own, if the session ends, the key is deleted or the user may no longer
     * read it before {@link #close}. If that has already happened, the listener is called at once. If another client
     * deletes the key or revokes the lease, the next owner may already have started.
     *
     * @return a handle that removes the listener
     */
    public WatchListener.Registration onLost(Runnable listener) {
        return contender.lost().onFire(Threads.detached(listener));
    }

    /**
     * Returns the error with which this ownership was lost, such as an {@link AuthException}. Empty if it is held or
     * was released, if its session has ended, or if its key was deleted.
     */
    public Optional<NightjarException> failure() {
        return contender.failure() instanceof NightjarException error ? Optional.of(error) : Optional.empty();
    }

    /**
     * Releases ownership. Waits at most three seconds, and does not throw: if the connection is suspended, the key is
     * deleted in the background or with its lease. Idempotent.
     */
    @Override
    public void close() {
        contender.release();
    }
}
