/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import java.util.ArrayDeque;
import java.util.function.LongSupplier;

/**
 * The entries that a follower has taken and not applied yet, which the engine keeps in memory. One that catches up may get
 * them faster than it applies them; then it refuses more, and the leader tries again after a heartbeat's time. Any thread.
 *
 * <p>The engine's own limit cannot be set so low, as it counts entries that are not committed, too: a new leader commits
 * those only together with one more of its own, which would be refused for ever.
 */
final class Backlog {
    private final long limitBytes;
    private final LongSupplier appliedIndex;

    /** In the order of the log. Guarded by this, as is {@link #bytes}; held for a few instructions. */
    private final ArrayDeque<Taken> taken = new ArrayDeque<>();

    private long bytes;

    /** What is on its way behind refused entries is of no use. The leader begins again with a probe. */
    private volatile boolean refusing;

    /** The entries of one request. */
    private record Taken(long lastIndex, int bytes) {}

    /** @param appliedIndex has to pass the engine's own entries, too */
    Backlog(long limitBytes, LongSupplier appliedIndex) {
        this.limitBytes = limitBytes;
        this.appliedIndex = appliedIndex;
    }

    /** Whether the engine may see a request. */
    boolean admits(AppendEntriesRequest request) {
        if (request.getEntriesCount() > 0) {
            boolean refused = refusing || isFull(request);
            refusing = refused;
            return !refused;
        }
        if (PeerMessages.isProbe(request)) {
            refusing = false;
        }
        // A commit notification may cover entries that were refused; JRaft would log a mismatch for each.
        return !refusing || !isBeyondTaken(request.getPrevLogIndex());
    }

    private synchronized boolean isBeyondTaken(long index) {
        return !taken.isEmpty() && index > taken.getLast().lastIndex;
    }

    /** Whether too much waits, and some of that can be applied without the entries of a request. */
    private boolean isFull(AppendEntriesRequest request) {
        long applied = appliedIndex.getAsLong();
        return bytesAfter(applied) >= limitBytes
                && applied < Math.min(request.getCommittedIndex(), request.getPrevLogIndex());
    }

    private synchronized long bytesAfter(long applied) {
        while (!taken.isEmpty() && taken.getFirst().lastIndex <= applied) {
            bytes -= taken.removeFirst().bytes;
        }
        return bytes;
    }

    /** The engine has taken the entries of a request, in place of any that it had there. */
    synchronized void add(AppendEntriesRequest request) {
        while (!taken.isEmpty() && taken.getLast().lastIndex > request.getPrevLogIndex()) {
            bytes -= taken.removeLast().bytes;
        }
        taken.add(new Taken(
                request.getPrevLogIndex() + request.getEntriesCount(),
                request.getData().size()));
        bytes += request.getData().size();
    }
}
