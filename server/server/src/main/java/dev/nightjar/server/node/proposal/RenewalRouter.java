/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.common.Supervisor;
import dev.nightjar.common.TaskRunner;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.server.peer.PeerException;
import dev.nightjar.server.peer.PeerQueries;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes lease renewals to the Raft log by one of two routes, so that no single slow member delays them. Thread-safe.
 *
 * <ol>
 *   <li>The leader is asked to append them and responds when it has applied them. This bypasses the write queues and
 *       does not depend on this member's disk or apply thread.
 *   <li>If that fails or times out, they are proposed like any write and complete when this member has applied them.
 *       This does not depend on the leader's disk or apply thread, and survives an election. A late response of the
 *       first route still counts if it arrives first.
 * </ol>
 *
 * <p>The peer request is a list of lease IDs and the response a list of their TTLs, 8 bytes each.
 */
public final class RenewalRouter {
    private static final Logger LOG = LoggerFactory.getLogger(RenewalRouter.class);

    /** Small enough that applying one batch does not noticeably delay other writes. */
    static final int MAX_BATCH_LEASES = 1000;

    /** Outlasts the first reconnect backoff of a peer link, during which requests fail immediately. */
    private static final long RESEND_DELAY_MILLIS = 50;

    private final Lessor lessor;
    private final Consensus consensus;
    private final Proposer proposer;
    private final PeerQueries queries;
    private final TaskRunner tasks;
    private final Duration timeout;

    /** Records lease renewals in the Raft log. Confined to one event loop. */
    @FunctionalInterface
    public interface LeaseRenewer {
        /** Calls back on the event loop when the renewal has been applied or has failed. */
        void renew(long leaseId, Callback callback);

        /** Receives the outcome of one renewal. */
        @FunctionalInterface
        interface Callback {
            /**
             * @param ttlSeconds the lease's TTL; 0 if the lease does not exist or there is an error
             * @param error null on success
             */
            void onComplete(long ttlSeconds, @Nullable ApiError error);
        }
    }

    /**
     * Creates the router and starts to serve the requests of other members.
     *
     * @param timeout how long the first route may take until the second is tried too
     */
    public RenewalRouter(
            Lessor lessor,
            Consensus consensus,
            Proposer proposer,
            PeerQueries queries,
            TaskRunner tasks,
            Duration timeout) {
        this.lessor = lessor;
        this.consensus = consensus;
        this.proposer = proposer;
        this.queries = queries;
        this.tasks = tasks;
        this.timeout = timeout;
        queries.serve(PeerQueries.Topic.RENEWALS, this::onPeerRequest);
    }

    /** Creates the renewer for one event loop. All streams on that event loop should share it. */
    public LeaseRenewer newRenewer(Executor eventLoop) {
        LeaseRenewer direct = new Batcher((leases, callback) -> sendToLeader(leases, eventLoop, callback), eventLoop);
        LeaseRenewer fallback =
                new Batcher((leases, callback) -> proposer.submit(toWrite(leases, eventLoop, callback)), eventLoop);
        return hedge(direct, fallback);
    }

    /** Tries {@code fallback} when {@code direct} fails, which may still succeed afterwards. The first result counts. */
    static LeaseRenewer hedge(LeaseRenewer direct, LeaseRenewer fallback) {
        return (leaseId, callback) -> {
            AtomicBoolean completed = new AtomicBoolean();
            LeaseRenewer.Callback first = (ttlSeconds, error) -> {
                if (!completed.getAndSet(true)) {
                    callback.onComplete(ttlSeconds, error);
                }
            };
            direct.renew(leaseId, (ttlSeconds, error) -> {
                if (error == null) {
                    first.onComplete(ttlSeconds, null);
                } else {
                    fallback.renew(leaseId, first);
                }
            });
        };
    }

    private static PendingWrite toWrite(long[] leases, Executor eventLoop, Consumer<Result> callback) {
        return PendingWrite.of(
                CommandType.LEASE_RENEW, new LeaseRenewals(leases, Lessor.NO_TIME).encode(), eventLoop, callback);
    }

    private void sendToLeader(long[] leases, Executor eventLoop, Consumer<Result> callback) {
        ConsensusStatus status = consensus.status();
        MemberId leader = status.leader();
        CompletableFuture<long[]> ttls = leader == null || status.isLeader()
                ? append(leases)
                : resendIfLost(
                                () -> queries.send(
                                        leader, PeerQueries.Topic.RENEWALS, encode(leases), Transport.STALL_TIMEOUT),
                                resend -> tasks.executeAfter(RESEND_DELAY_MILLIS, resend))
                        .thenApply(RenewalRouter::decode);
        CompletableFuture<Void> renewed = ttls.thenAccept(ttlSeconds -> {
            if (ttlSeconds.length != leases.length) {
                throw new IllegalStateException(
                        "received " + ttlSeconds.length + " TTLs for " + leases.length + " leases");
            }
            eventLoop.execute(() -> callback.accept(new Result.Renewed(ttlSeconds)));
        });
        Supervisor.observe(tasks.orTimeout(renewed.copy(), timeout).whenComplete((_, failure) -> {
            if (failure != null) {
                eventLoop.execute(() -> callback.accept(new Result.Failed(ApiError.NO_LEADER)));
            }
        }));
    }

    /**
     * Sends a request once more if its connection fails. The second route may have been lost at the same time, and
     * would report that only after the request timeout. Renewing twice is harmless.
     */
    static CompletableFuture<ByteBuffer> resendIfLost(
            Supplier<CompletableFuture<ByteBuffer>> request, Executor delayed) {
        return request.get()
                .exceptionallyCompose(failure -> PeerException.reasonOf(failure) == PeerException.Reason.LOST
                        ? CompletableFuture.runAsync(() -> {}, delayed).thenCompose(_ -> request.get())
                        : CompletableFuture.failedFuture(failure));
    }

    private CompletableFuture<ByteBuffer> onPeerRequest(MemberId from, ByteBuffer request) {
        int count = request.remaining() / Long.BYTES;
        if (count < 1 || count > MAX_BATCH_LEASES) {
            return CompletableFuture.failedFuture(
                    new IllegalArgumentException("member " + from + " sent " + count + " renewals"));
        }
        long[] leases = decode(request);
        for (long id : leases) {
            Lease lease = lessor.find(id);
            if (lease != null) {
                var _ = lessor.extend(lease); // keeps the lease alive even if the append fails
            }
        }
        return append(leases).thenApply(RenewalRouter::encode);
    }

    /** Completes with the TTLs once the renewals are applied here; fails if this member is not the leader. */
    private CompletableFuture<long[]> append(long[] leases) {
        CompletableFuture<long[]> ttls = new CompletableFuture<>();
        proposer.submitAsLeader(lessor.leaderTerm(), List.of(toWrite(leases, Runnable::run, result -> {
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

    /** Keeps one batch in flight; renewals that arrive meanwhile form the next. Confined to its event loop. */
    static final class Batcher implements LeaseRenewer {
        private final BiConsumer<long[], Consumer<Result>> sender;
        private final Executor eventLoop;
        private final ArrayDeque<Renewal> waiting = new ArrayDeque<>();
        private boolean sending;

        private record Renewal(long leaseId, Callback callback) {}

        /** @param sender calls back on the event loop with {@link Result.Renewed}, {@link Result.Failed} or both */
        Batcher(BiConsumer<long[], Consumer<Result>> sender, Executor eventLoop) {
            this.sender = sender;
            this.eventLoop = eventLoop;
        }

        @Override
        public void renew(long leaseId, Callback callback) {
            waiting.add(new Renewal(leaseId, callback));
            if (!sending) {
                sending = true;
                eventLoop.execute(this::send);
            }
        }

        private void send() {
            List<Renewal> batch = new ArrayList<>();
            while (batch.size() < MAX_BATCH_LEASES && !waiting.isEmpty()) {
                batch.add(waiting.remove());
            }
            AtomicBoolean inFlight = new AtomicBoolean(true);
            sender.accept(batch.stream().mapToLong(Renewal::leaseId).toArray(), result -> {
                if (inFlight.getAndSet(false)) {
                    sending = !waiting.isEmpty();
                    if (sending) {
                        eventLoop.execute(this::send);
                    }
                }
                complete(batch, result);
            });
        }

        private static void complete(List<Renewal> batch, Result result) {
            ApiError error = result instanceof Result.Failed failed ? failed.error() : null;
            for (int i = 0; i < batch.size(); i++) {
                try {
                    long ttlSeconds = error == null ? ((Result.Renewed) result).ttlSeconds()[i] : 0;
                    batch.get(i).callback().onComplete(ttlSeconds, error);
                } catch (RuntimeException e) {
                    LOG.atError().setCause(e).log("failed to respond to a lease renewal");
                }
            }
        }
    }
}
