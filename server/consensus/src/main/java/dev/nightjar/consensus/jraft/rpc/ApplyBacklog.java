/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.function.LongSupplier;

/**
 * Applies backpressure to the leader when a follower receives entries faster than it applies them. JRaft keeps
 * unapplied entries in memory, so once they exceed the limit, further appends are rejected and the leader retries after
 * a heartbeat interval. Thread-safe.
 *
 * <p>JRaft's own limit, {@code maxLogsInMemoryBytes}, cannot be set this low because it also counts uncommitted
 * entries. A new leader commits those only by appending an entry of its own term, which would be rejected forever.
 */
final class ApplyBacklog {
    private final long maxBytes;
    private final LongSupplier appliedIndex;

    /** In log order. */
    @GuardedBy("this")
    private final ArrayDeque<Batch> batches = new ArrayDeque<>();

    @GuardedBy("this")
    private long bytes;

    /**
     * Set by a rejection, which invalidates the appends pipelined behind it, and cleared by the leader's next probe.
     */
    private volatile boolean rejecting;

    /** The entries of one accepted request. */
    private record Batch(long lastIndex, int bytes) {}

    /** @param appliedIndex must also advance over JRaft's internal entries */
    ApplyBacklog(long maxBytes, LongSupplier appliedIndex) {
        this.maxBytes = maxBytes;
        this.appliedIndex = appliedIndex;
    }

    /** Returns whether a request may be passed to JRaft. */
    boolean admit(AppendEntriesRequest request) {
        if (request.getEntriesCount() > 0) {
            boolean rejected = rejecting || isFull(request);
            rejecting = rejected;
            return !rejected;
        }
        if (PeerMessages.isProbe(request)) {
            rejecting = false;
        }
        // A commit notification may cover rejected entries, and JRaft would log a mismatch for each.
        return !rejecting || !isBeyondAccepted(request.getPrevLogIndex());
    }

    private synchronized boolean isBeyondAccepted(long index) {
        return !batches.isEmpty() && index > batches.getLast().lastIndex;
    }

    /** Returns whether the backlog is over the limit and can shrink without the entries of this request. */
    private boolean isFull(AppendEntriesRequest request) {
        long applied = appliedIndex.getAsLong();
        return unappliedBytes(applied) >= maxBytes
                && applied < Math.min(request.getCommittedIndex(), request.getPrevLogIndex());
    }

    private synchronized long unappliedBytes(long applied) {
        while (!batches.isEmpty() && batches.getFirst().lastIndex <= applied) {
            bytes -= batches.removeFirst().bytes;
        }
        return bytes;
    }

    /** Records entries that JRaft has accepted, replacing any at the same or higher indexes. */
    synchronized void add(AppendEntriesRequest request) {
        while (!batches.isEmpty() && batches.getLast().lastIndex > request.getPrevLogIndex()) {
            bytes -= batches.removeLast().bytes;
        }
        batches.add(new Batch(
                request.getPrevLogIndex() + request.getEntriesCount(),
                request.getData().size()));
        bytes += request.getData().size();
    }
}
