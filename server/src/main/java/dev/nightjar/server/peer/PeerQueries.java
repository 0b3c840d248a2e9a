/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.peer.PeerNetwork.PeerHandler;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * What members ask each other now and then. All questions share a lane; the first byte of each is its topic's number.
 * Any thread.
 */
public final class PeerQueries {
    private final PeerNetwork network;
    private final Map<Integer, PeerHandler> handlers = new ConcurrentHashMap<>();

    /** What a question is about. */
    public enum Topic {
        /** Whether a learner has nearly all of the log; sent only by older versions. */
        LEARNER(1),
        /** The hash of the history, to be computed. */
        HASH(2),
        /** The hash that is kept of a compaction. */
        COMPACTION_HASH(3),
        /** The version of the program. */
        VERSION(4),
        /** Lease renewals for the leader to append. */
        RENEWALS(5),
        /** A removal or promotion, for the leader to carry out. */
        VOTER_CHANGE(7),
        /** Whether the member has applied everything that was committed before the query. */
        READ_BARRIER(8),
        /** Whether the disk is slow or full. */
        HEALTH(9);

        private final int number;

        Topic(int number) {
            this.number = number;
        }
    }

    public PeerQueries(PeerNetwork network) {
        this.network = network;
        network.serve(PeerLane.QUERIES, this::answer);
    }

    /** Sets who answers questions of a topic; until then they are refused. */
    public void serve(Topic topic, PeerHandler handler) {
        handlers.put(topic.number, handler);
    }

    /** Asks a member; see {@link PeerNetwork#send}. */
    public CompletableFuture<ByteBuffer> ask(MemberId member, Topic topic, ByteBuffer question, Duration timeout) {
        ByteBuffer request = ByteBuffer.allocate(1 + question.remaining())
                .put((byte) topic.number)
                .put(question)
                .flip();
        return network.send(member, PeerLane.QUERIES, request, timeout);
    }

    private CompletableFuture<ByteBuffer> answer(MemberId from, ByteBuffer request) {
        PeerHandler handler = request.hasRemaining() ? handlers.get((int) request.get()) : null;
        return handler == null
                ? CompletableFuture.failedFuture(new IllegalArgumentException("a question that nobody answers here"))
                : handler.handle(from, request);
    }
}
