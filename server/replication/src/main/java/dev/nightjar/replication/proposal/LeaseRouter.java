/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import dev.nightjar.peer.PeerQueries;
import dev.nightjar.state.lease.Lessor;
import io.netty.channel.EventLoop;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;

/**
 * Forwards the requests that depend on lease deadlines to the leader, and serves them there. Neither side uses its disk
 * or apply thread. Thread-safe.
 *
 * <p>The leader confirms its role for each request, and requests can be repeated, so it is safe to ask any member. A
 * member with a stalled disk does not learn of elections, and finds the leader by asking all voters.
 *
 * <p>A peer request is a list of lease IDs, and its response a list of the {@link Lessor}'s results, 8 bytes each. The
 * response is empty if the member does not lead.
 */
public final class LeaseRouter {
    private static final long[] NOT_LEADER = {};

    /** What the leader is asked for. */
    public enum Operation {
        /** See {@link Lessor#renew}. */
        RENEW(PeerQueries.Topic.RENEWALS),
        /** See {@link Lessor#timeToLive}. */
        TIME_TO_LIVE(PeerQueries.Topic.TIMES_TO_LIVE);

        private final PeerQueries.Topic topic;

        Operation(PeerQueries.Topic topic) {
            this.topic = topic;
        }
    }

    private record BatcherKey(Operation operation, Executor eventLoop) {}

    private final MemberId self;
    private final Lessor lessor;
    private final LeaseProposer proposer;
    private final Consensus consensus;
    private final PeerQueries queries;
    private final Proposer.Timeouts timeouts;
    private final Map<BatcherKey, LeaseBatcher> batchers = new ConcurrentHashMap<>();

    /** The member that served the last request. */
    private volatile MemberId lastLeader;

    /** Creates the router and starts to serve the requests of other members. */
    public LeaseRouter(
            MemberId self,
            Lessor lessor,
            LeaseProposer proposer,
            Consensus consensus,
            PeerQueries queries,
            Proposer.Timeouts timeouts) {
        this.self = self;
        this.lessor = lessor;
        this.proposer = proposer;
        this.consensus = consensus;
        this.queries = queries;
        this.timeouts = timeouts;
        lastLeader = self;
        for (Operation operation : Operation.values()) {
            queries.serve(operation.topic, (from, request) -> onPeerRequest(operation, from, request));
        }
    }

    /** Returns the batcher that the calls of an event loop share. */
    public LeaseBatcher batcher(Operation operation, EventLoop eventLoop) {
        return batchers.computeIfAbsent(
                new BatcherKey(operation, eventLoop),
                _ -> new LeaseBatcher(
                        (member, leases) -> send(operation, member, leases), this::candidates, eventLoop, timeouts));
    }

    /** @param overdue whether the usual candidates have not responded for an election timeout */
    private Collection<MemberId> candidates(boolean overdue) {
        MemberId leader = consensus.status().leader();
        Set<MemberId> members = new HashSet<>(List.of(lastLeader));
        if (leader != null) {
            members.add(leader);
        }
        if (leader == null || overdue) {
            members.addAll(consensus.membership().members().voters());
        }
        return members;
    }

    private CompletableFuture<long[]> send(Operation operation, MemberId member, long[] leases) {
        CompletableFuture<long[]> response = member.equals(self)
                ? serve(operation, leases)
                : queries.sendOnce(member, operation.topic, encode(leases), Transport.STALL_TIMEOUT)
                        .thenApply(LeaseRouter::decode);
        return response.handle((results, _) -> {
            if (results == null || results.length != leases.length) {
                return NOT_LEADER;
            }
            lastLeader = member;
            return results;
        });
    }

    private CompletableFuture<ByteBuffer> onPeerRequest(Operation operation, MemberId from, ByteBuffer request) {
        int count = request.remaining() / Long.BYTES;
        if (count < 1 || count > LeaseBatcher.MAX_BATCH_LEASES) {
            return CompletableFuture.failedFuture(
                    new IllegalArgumentException("member " + from + " sent " + count + " lease IDs"));
        }
        return serve(operation, decode(request)).thenApply(LeaseRouter::encode);
    }

    private CompletableFuture<long[]> serve(Operation operation, long[] leases) {
        long term = lessor.leaderTerm();
        if (term == 0) {
            return CompletableFuture.completedFuture(NOT_LEADER);
        }
        CompletableFuture<Boolean> confirmed = consensus.confirmLeadership(term, timeouts.request());
        if (operation == Operation.RENEW && confirmed.state() != Future.State.SUCCESS) {
            var _ = execute(operation, new Lessor.Barrier(term, false), leases); // the leases must outlive the barrier
        }
        return confirmed.handle((applied, _) ->
                applied == null ? NOT_LEADER : execute(operation, new Lessor.Barrier(term, applied), leases));
    }

    private long[] execute(Operation operation, Lessor.Barrier barrier, long[] leases) {
        long[] results = new long[leases.length];
        boolean waiting = false;
        for (int i = 0; i < leases.length; i++) {
            results[i] = operation == Operation.RENEW
                    ? lessor.renew(barrier, leases[i])
                    : lessor.timeToLive(barrier, leases[i]);
            waiting |= results[i] == Lessor.RETRY;
        }
        if (waiting) {
            proposer.wake();
        }
        return results;
    }

    private static ByteBuffer encode(long[] numbers) {
        ByteBuffer out = ByteBuffer.allocate(numbers.length * Long.BYTES);
        out.asLongBuffer().put(numbers);
        return out;
    }

    private static long[] decode(ByteBuffer in) {
        long[] numbers = new long[in.remaining() / Long.BYTES];
        in.asLongBuffer().get(numbers);
        return numbers;
    }
}
