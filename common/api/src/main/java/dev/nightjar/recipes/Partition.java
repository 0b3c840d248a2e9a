/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Compare;
import dev.nightjar.KeyValue;

/**
 * One assignment of a partition to a member of a {@link PartitionGroup}. Thread-safe.
 *
 * <p>As with an {@link Ownership}, protect writes to the store with {@link #guard}, and writes to other systems with
 * {@link #token}.
 */
public final class Partition {
    private final int index;
    private final KeyValue stored;
    private final Session session;
    private volatile boolean revoked;

    Partition(int index, KeyValue stored, Session session) {
        this.index = index;
        this.stored = stored;
        this.session = session;
    }

    /** Returns the number of the partition, from 0. */
    public int index() {
        return index;
    }

    /** Returns the fencing token, which is greater for each later owner of this partition. */
    public long token() {
        return stored.createRevision();
    }

    /**
     * Returns a condition that holds until the partition is released, which is after
     * {@link PartitionGroup.Listener#onRevoked} unless it was lost. Use it in the namespace of the group's store.
     */
    public Compare guard() {
        return LockKeys.createdAt(stored.key(), token());
    }

    /** Returns false once the partition is being revoked or is known to be lost. Reads the clock, and sends no request. */
    public boolean isHeld() {
        return !revoked && session.isValid();
    }

    void revoke() {
        revoked = true;
    }

    @Override
    public String toString() {
        return "partition " + index + " with the token " + token();
    }
}
