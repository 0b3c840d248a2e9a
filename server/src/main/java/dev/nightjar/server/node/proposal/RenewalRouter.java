/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.common.TaskRunner;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.server.peer.PeerQueries;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Gets lease renewals into the log by one of two routes, so that no single slow member holds them up. Thread-safe.
 *
 * <ol>
 *   <li>The leader is asked to append them and responds when it has applied them. This bypasses the queues of clients'
 *       writes, and does not wait for this member's disk or apply thread.
 *   <li>If that fails or times out, they are proposed like any write and complete when this member has applied them.
 *       This does not wait for the leader's disk or apply thread, survives an election, and works with a leader of an
 *       earlier version.
 * </ol>
 *
 * A peer's request is a list of lease ids and the response a list of their TTLs, 8 bytes each.
 */
public final class RenewalRouter {
    private final Lessor lessor;
    private final Supplier<ConsensusStatus> status;
    private final LeaderProposals proposals;
    private final PeerQueries queries;
    private final Consumer<PendingWrite> log;
    private final TaskRunner tasks;
    private final Duration timeout;

    /**
     * @param log the second route
     * @param timeout of the first route
     */
    public RenewalRouter(
            Lessor lessor,
            Supplier<ConsensusStatus> status,
            LeaderProposals proposals,
            PeerQueries queries,
            Consumer<PendingWrite> log,
            TaskRunner tasks,
            Duration timeout) {
        this.tasks = tasks;
        this.lessor = lessor;
        this.status = status;
        this.proposals = proposals;
        this.queries = queries;
        this.log = log;
        this.timeout = timeout;
    }

    /** Creates the batchers for one event loop, whose streams should share them. */
    public Renewals open(Executor loop) {
        Renewals first = new RenewalBatcher((leases, then) -> askLeader(leases, loop, then), loop);
        Renewals second = new RenewalBatcher((leases, then) -> log.accept(write(leases, loop, then)), loop);
        return (lease, callback) -> first.renew(lease, (ttlSeconds, error) -> {
            if (error == null) {
                callback.done(ttlSeconds, null);
            } else {
                second.renew(lease, callback);
            }
        });
    }

    private static PendingWrite write(long[] leases, Executor loop, Consumer<Result> then) {
        return PendingWrite.of(CommandType.LEASE_RENEW, new LeaseRenewals(leases, Lessor.NO_TIME).encode(), loop, then);
    }

    private void askLeader(long[] leases, Executor loop, Consumer<Result> then) {
        ConsensusStatus current = status.get();
        MemberId leader = current.leader();
        CompletableFuture<long[]> ttls = leader == null || current.leading()
                ? append(leases)
                : queries.ask(leader, PeerQueries.Topic.RENEWALS, encode(leases), timeout)
                        .thenApply(RenewalRouter::decode);
        var _ = tasks.orTimeout(ttls, timeout)
                .whenComplete((ttlSeconds, failure) -> loop.execute(() -> then.accept(
                        failure == null && ttlSeconds.length == leases.length
                                ? new Result.Renewed(ttlSeconds)
                                : new Result.Failed(ApiError.NO_LEADER))));
    }

    /** Handles a peer's request. */
    public CompletableFuture<ByteBuffer> handle(MemberId from, ByteBuffer request) {
        int count = request.remaining() / Long.BYTES;
        if (count < 1 || count > RenewalBatcher.MAX_LEASES) {
            return CompletableFuture.failedFuture(
                    new IllegalArgumentException("member " + from + " has sent " + count + " renewals"));
        }
        long[] leases = decode(request);
        for (long id : leases) {
            Lease lease = lessor.find(id);
            if (lease != null) {
                var _ = lessor.extend(lease); // spares the lease even if the log does not take the renewal now
            }
        }
        return append(leases).thenApply(RenewalRouter::encode);
    }

    /** Completes with the TTLs once the renewals are applied here; fails if this member does not lead. */
    private CompletableFuture<long[]> append(long[] leases) {
        CompletableFuture<long[]> ttls = new CompletableFuture<>();
        proposals.propose(lessor.leaderTerm(), List.of(write(leases, Runnable::run, result -> {
            if (result instanceof Result.Renewed(long[] ttlSeconds)) {
                ttls.complete(ttlSeconds);
            } else {
                ttls.completeExceptionally(new IllegalStateException("renewals were not appended: " + result));
            }
        })));
        return ttls;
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

    /** Records lease renewals in the log. Used on one event loop. */
    @FunctionalInterface
    public interface Renewals {

        /** Calls back on the event loop when the renewal has been applied or has failed. */
        void renew(long lease, Callback callback);

        /** Receives the outcome of one renewal. */
        @FunctionalInterface
        interface Callback {
            /**
             * @param ttlSeconds the lease's TTL; 0 if it did not exist, or if there is an error
             * @param error null on success
             */
            void done(long ttlSeconds, @Nullable ApiError error);
        }
    }
}
