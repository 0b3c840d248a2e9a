/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.base.TaskRunner;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerNetwork.PeerHandler;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Multiplexes small peer requests over one channel. The first byte of a request identifies its {@link Topic}.
 * Thread-safe.
 */
public final class PeerQueries {
    /** Outlasts the first reconnect backoff of a peer link, during which requests fail immediately. */
    public static final long RETRY_MILLIS = 50;

    private final PeerNetwork network;
    private final TaskRunner tasks;
    private final Map<Integer, PeerHandler> handlers = new ConcurrentHashMap<>();

    /** The type of a query. The numbers are part of the wire protocol. */
    public enum Topic {
        /** Computes the hash of the key-value history. */
        HASH(2),
        /** The hash that was recorded for a compaction. */
        COMPACTION_HASH(3),
        /** Lease renewals for the leader. */
        RENEWALS(5),
        /** The remaining time of leases, which only the leader knows. */
        TIMES_TO_LIVE(6),
        /** A member removal or promotion that is forwarded to the leader. */
        VOTER_CHANGE(7),
        /** Whether the member has applied everything that was committed before the query. */
        READ_BARRIER(8),
        /** Whether the disk is slow or full. A request that is not empty asks for a test write. */
        HEALTH(9),
        /** Whether the member could accept a write of a given size without raising {@code NOSPACE}. */
        HEADROOM(10),
        /** The member's revision, applied index and store size. */
        STATUS(11),
        /** A learner's request to become a read replica. */
        REPLICA_CONVERSION(12),
        /** Whether writes are pending and none is being committed. */
        COMMIT_STALL(20),
        /** The size to which the replicated state may grow in the member's memory. */
        STATE_LIMIT(21),
        /** A request for the leader of a standby. */
        STANDBY(22),
        /** The list of members with which an embedded member was started. */
        MEMBER_LIST(23);

        private final int number;

        Topic(int number) {
            this.number = number;
        }
    }

    public PeerQueries(PeerNetwork network, TaskRunner tasks) {
        this.tasks = tasks;
        this.network = network;
        network.serve(PeerChannel.QUERIES, this::dispatch);
    }

    /** Sets the handler for a topic. Until then, its queries are rejected. */
    public void serve(Topic topic, PeerHandler handler) {
        handlers.put(topic.number, handler);
    }

    /**
     * Sends a query that is safe to repeat. If its connection fails while the member is otherwise reachable, it is sent
     * again until the timeout has passed.
     */
    public CompletableFuture<ByteBuffer> send(MemberId member, Topic topic, ByteBuffer query, Duration timeout) {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        return sendOnce(member, topic, query.duplicate(), timeout).exceptionallyCompose(failure -> {
            long remainingNanos = deadlineNanos - System.nanoTime() - TimeUnit.MILLISECONDS.toNanos(RETRY_MILLIS);
            boolean refused = PeerException.reasonOf(failure) == PeerException.Reason.REFUSED;
            if (refused || remainingNanos <= 0 || tasks.isClosed() || !network.isReachable(member)) {
                return CompletableFuture.failedFuture(failure);
            }
            return CompletableFuture.runAsync(() -> {}, task -> tasks.executeAfter(RETRY_MILLIS, task))
                    .thenCompose(_ -> send(member, topic, query, Duration.ofNanos(remainingNanos)));
        });
    }

    /** Sends a query at most once; see {@link PeerNetwork#send}. */
    public CompletableFuture<ByteBuffer> sendOnce(MemberId member, Topic topic, ByteBuffer query, Duration timeout) {
        ByteBuffer request = ByteBuffer.allocate(1 + query.remaining())
                .put((byte) topic.number)
                .put(query)
                .flip();
        return network.send(member, PeerChannel.QUERIES, request, timeout);
    }

    private CompletableFuture<ByteBuffer> dispatch(MemberId from, ByteBuffer request) {
        PeerHandler handler = request.hasRemaining() ? handlers.get((int) request.get()) : null;
        return handler == null
                ? CompletableFuture.failedFuture(new IllegalArgumentException("unknown query topic"))
                : handler.handle(from, request);
    }
}
