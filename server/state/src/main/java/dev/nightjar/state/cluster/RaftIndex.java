/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.cluster;

import dev.nightjar.mvcc.StoreReader;

/**
 * The Raft index that clients and operators see.
 *
 * <p>etcd uses one log entry for each write, and programs rely on that: OpenShift's restore script derives its revision
 * bump from the index. Here an entry holds many writes, so the revision is added to the log index. The sum is never
 * below the revision, grows with every entry, and is equal on members that have applied the same entries.
 */
public final class RaftIndex {
    private RaftIndex() {}

    /** @param revision the last revision that the member has applied */
    public static long reported(long logIndex, long revision) {
        return logIndex + revision;
    }

    /**
     * Converts an index of a running member. The store's applied index is the lower bound, because after a restart
     * JRaft's indexes are behind it until there is a leader, and operators compare members precisely when there is no
     * leader.
     */
    public static long reported(long logIndex, StoreReader store) {
        return reported(Math.max(logIndex, store.appliedIndex()), store.publishedRevision());
    }
}
