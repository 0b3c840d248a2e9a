/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.admission;

import dev.nightjar.bootstrap.memory.MemoryPools;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Membership;
import dev.nightjar.peer.PeerQueries;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** The size to which the replicated state may grow in the memory of each member. Thread-safe, except for {@link #poll}. */
public final class MemberLimits {
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

    /** A member that is short of memory may be slow. */
    private static final Duration POLL_TIMEOUT = Duration.ofSeconds(30);

    /** A limit, and the member that sets it. */
    record Limit(MemberId member, long bytes) {
        Limit min(Limit other) {
            return other.bytes < bytes ? other : this;
        }
    }

    record Limits(Limit heap, Limit index) {
        Limits(MemberId member, long heapBytes, long indexBytes) {
            this(new Limit(member, heapBytes), new Limit(member, indexBytes));
        }

        Limit of(Resource resource) {
            return resource == Resource.HEAP ? heap : index;
        }

        Limits min(Limits other) {
            return new Limits(heap.min(other.heap), index.min(other.index));
        }
    }

    private final MemberId self;
    private final Membership membership;
    private final ResourcePool pool;
    private final boolean limitsIndex;
    private final PeerQueries queries;
    private final Map<MemberId, Limits> peers = new ConcurrentHashMap<>();
    private final Set<MemberId> polling = ConcurrentHashMap.newKeySet();
    private long nextPollNanos = System.nanoTime();

    /** Creates the limits and starts to serve the queries of peers. */
    public MemberLimits(
            MemberId self, Membership membership, ResourcePool pool, boolean limitsIndex, PeerQueries queries) {
        this.self = self;
        this.membership = membership;
        this.pool = pool;
        this.limitsIndex = limitsIndex;
        this.queries = queries;
        queries.serve(PeerQueries.Topic.STATE_LIMIT, (_, _) -> {
            Limits own = own();
            return CompletableFuture.completedFuture(ByteBuffer.allocate(2 * Long.BYTES)
                    .putLong(own.heap.bytes)
                    .putLong(own.index.bytes)
                    .flip());
        });
    }

    boolean limitsIndex() {
        return limitsIndex;
    }

    /** Returns whether this member is a learner, a read replica, or a new voter whose vote does not count yet. */
    boolean isLearner() {
        return membership.members().learners().contains(self);
    }

    Limits own() {
        long indexBytes = limitsIndex ? MemoryPools.stateLimit(pool, Resource.OFF_HEAP) : Long.MAX_VALUE;
        return new Limits(self, MemoryPools.stateLimit(pool, Resource.HEAP), indexBytes);
    }

    /** Returns the smallest limits of the voters. A voter that does not respond imposes no limit. */
    Limits ofVoters() {
        peers.keySet().retainAll(membership.members().voters());
        Limits first = isLearner() ? new Limits(self, Long.MAX_VALUE, Long.MAX_VALUE) : own();
        return peers.values().stream().reduce(first, Limits::min);
    }

    /** Asks the other voters for their limits if that is due. */
    void poll() {
        if (System.nanoTime() - nextPollNanos < 0) {
            return;
        }
        nextPollNanos = System.nanoTime() + POLL_INTERVAL.toNanos();
        for (MemberId voter : membership.members().voters()) {
            if (!voter.equals(self) && polling.add(voter)) {
                var _ = query(voter, POLL_TIMEOUT)
                        .handle((limits, _) -> limits == null ? peers.remove(voter) : peers.put(voter, limits))
                        .thenRun(() -> polling.remove(voter));
            }
        }
    }

    CompletableFuture<Limits> query(MemberId member, Duration timeout) {
        return queries.sendOnce(member, PeerQueries.Topic.STATE_LIMIT, ByteBuffer.allocate(0), timeout)
                .thenApply(response -> new Limits(member, response.getLong(), response.getLong()));
    }
}
