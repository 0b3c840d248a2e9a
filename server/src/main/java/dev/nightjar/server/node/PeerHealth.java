/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.peer.PeerException;
import dev.nightjar.server.peer.PeerQueries;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/** Polls the state of other members' disks. Not thread-safe. */
final class PeerHealth {
    private static final int SLOW = 1;
    private static final int FULL = 2;

    private final PeerQueries queries;
    private final Duration timeout;
    private final Map<MemberId, CompletableFuture<State>> requests = new HashMap<>();
    private final Map<MemberId, State> states = new HashMap<>();

    /**
     * The state of one member.
     *
     * @param slow see {@link StallDetector#isSlow}; also true if the member does not respond
     */
    record State(boolean slow, boolean full) {
        ByteBuffer encode() {
            return ByteBuffer.wrap(new byte[] {(byte) ((slow ? SLOW : 0) | (full ? FULL : 0))});
        }
    }

    PeerHealth(PeerQueries queries, Duration timeout) {
        this.queries = queries;
        this.timeout = timeout;
    }

    /**
     * Asks each peer that has no request in flight. An empty list discards what is known.
     *
     * @return the latest states; a peer is missing until its first request has ended
     */
    Map<MemberId, State> poll(List<MemberId> peers) {
        requests.keySet().retainAll(peers);
        states.keySet().retainAll(peers);
        for (MemberId peer : peers) {
            CompletableFuture<State> request = requests.get(peer);
            if (request != null && request.isDone()) {
                states.put(peer, request.join());
                request = null;
            }
            if (request == null) {
                requests.put(
                        peer,
                        queries.ask(peer, PeerQueries.Topic.HEALTH, ByteBuffer.allocate(0), timeout)
                                .handle(PeerHealth::decode));
            }
        }
        return Map.copyOf(states);
    }

    private static State decode(@Nullable ByteBuffer response, @Nullable Throwable failure) {
        if (response != null && response.hasRemaining()) {
            int flags = response.get();
            return new State((flags & SLOW) != 0, (flags & FULL) != 0);
        }
        // An older version rejects the query, which shows that it runs.
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
        boolean runs = cause instanceof PeerException e && e.reason() == PeerException.Reason.REFUSED;
        return new State(!runs, false);
    }
}
