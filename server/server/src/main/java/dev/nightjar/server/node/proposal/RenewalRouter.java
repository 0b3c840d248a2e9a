/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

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
import dev.nightjar.server.peer.PeerQueries;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes lease renewals to the Raft log by one of two routes, so that no single slow member delays them. Thread-safe.
 *
 * <ol>
 *   <li>The leader is asked to append them and responds when it has applied them. This bypasses the write queues and
 *       does not depend on this member's disk or apply thread.
 *   <li>If that fails or is slow, they are also proposed like any write and complete when this member has applied them.
 *       This does not depend on the leader's disk or apply thread, and survives an election.
 * </ol>
 *
 * <p>Renewing twice is harmless, so the first success counts. A proposal whose connection fails stays in doubt until the
 * request timeout, and the first route is repeated until then.
 *
 * <p>The peer request is a list of lease IDs and the response a list of their TTLs, 8 bytes each.
 */
public final class RenewalRouter {
    private static final Logger LOG = LoggerFactory.getLogger(RenewalRouter.class);

    /** Small enough that applying one batch does not noticeably delay other writes. */
    static final int MAX_BATCH_LEASES = 1000;

    /** How long a batch without a response holds up the next. */
    private static final Duration MAX_BATCH_DELAY = Duration.ofMillis(100);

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
     * @param timeout how long a batch may take until it counts as slow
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
        return new Renewer(
                this::sendToLeader,
                leases -> submit(leases, eventLoop, proposer::submit),
                eventLoop,
                tasks,
                timeout,
                MAX_BATCH_DELAY);
    }

    private static CompletableFuture<Result> submit(long[] leases, Executor executor, Consumer<PendingWrite> target) {
        CompletableFuture<Result> result = new CompletableFuture<>();
        byte[] command = new LeaseRenewals(leases, Lessor.NO_TIME).encode();
        target.accept(PendingWrite.of(CommandType.LEASE_RENEW, command, executor, result::complete));
        return result;
    }

    private CompletableFuture<Result> sendToLeader(long[] leases) {
        ConsensusStatus status = consensus.status();
        MemberId leader = status.leader();
        if (leader == null || status.isLeader()) {
            return append(leases);
        }
        return queries.sendOnce(leader, PeerQueries.Topic.RENEWALS, encode(leases), Transport.STALL_TIMEOUT)
                .handle((response, _) -> response != null && response.remaining() == leases.length * Long.BYTES
                        ? new Result.Renewed(decode(response))
                        : new Result.Failed(ApiError.NO_LEADER));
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
        return append(leases).thenApply(result -> {
            if (result instanceof Result.Renewed(long[] ttlSeconds)) {
                return encode(ttlSeconds);
            }
            throw new IllegalStateException("renewals were not appended: " + result);
        });
    }

    /** Completes once the renewals are applied here; the result is a failure if this member is not the leader. */
    private CompletableFuture<Result> append(long[] leases) {
        return submit(leases, Runnable::run, write -> proposer.submitAsLeader(lessor.leaderTerm(), List.of(write)));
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

    /** Sends a batch of lease IDs, and completes with {@link Result.Renewed} or {@link Result.Failed}. */
    @FunctionalInterface
    interface Sender {
        CompletableFuture<Result> send(long[] leases);
    }

    private static final class Renewal {
        final long leaseId;
        final LeaseRenewer.Callback callback;
        boolean proposed;
        boolean done;

        Renewal(long leaseId, LeaseRenewer.Callback callback) {
            this.leaseId = leaseId;
            this.callback = callback;
        }

        void complete(long ttlSeconds, @Nullable ApiError error) {
            if (done) {
                return;
            }
            done = true;
            try {
                callback.onComplete(ttlSeconds, error);
            } catch (RuntimeException e) {
                LOG.atError().setCause(e).log("failed to respond to a lease renewal");
            }
        }
    }

    /** The two routes of one event loop, to which it is confined. */
    static final class Renewer implements LeaseRenewer {
        private final Route direct;
        private final Route fallback;
        private final Executor eventLoop;
        private final TaskRunner tasks;
        private final Duration timeout;
        private final Duration batchDelay;

        Renewer(
                Sender toLeader,
                Sender proposer,
                Executor eventLoop,
                TaskRunner tasks,
                Duration timeout,
                Duration batchDelay) {
            this.batchDelay = batchDelay;
            this.eventLoop = eventLoop;
            this.tasks = tasks;
            this.timeout = timeout;
            direct = new Route(toLeader, this::propose, (renewal, _) -> proposeAndRepeat(renewal));
            fallback = new Route(proposer, _ -> {}, (renewal, error) -> renewal.complete(0, error));
        }

        @Override
        public void renew(long leaseId, Callback callback) {
            direct.add(new Renewal(leaseId, callback));
        }

        private void proposeAndRepeat(Renewal renewal) {
            propose(renewal);
            direct.add(renewal);
        }

        private void propose(Renewal renewal) {
            if (!renewal.proposed) {
                renewal.proposed = true;
                fallback.add(renewal);
            }
        }

        /**
         * Sends one batch at a time; renewals that arrive meanwhile form the next. That follows when the batch has
         * succeeded, shortly after it has failed, and at the latest after {@code batchDelay}.
         */
        private final class Route {
            private final Sender sender;
            private final Consumer<Renewal> onSlow;
            private final BiConsumer<Renewal, ApiError> onFailure;
            private final ArrayDeque<Renewal> waiting = new ArrayDeque<>();
            private boolean sending;

            Route(Sender sender, Consumer<Renewal> onSlow, BiConsumer<Renewal, ApiError> onFailure) {
                this.sender = sender;
                this.onSlow = onSlow;
                this.onFailure = onFailure;
            }

            void add(Renewal renewal) {
                waiting.add(renewal);
                if (!sending) {
                    sending = true;
                    eventLoop.execute(this::send);
                }
            }

            private void send() {
                List<Renewal> batch = new ArrayList<>();
                while (batch.size() < MAX_BATCH_LEASES && !waiting.isEmpty()) {
                    Renewal renewal = waiting.remove();
                    if (!renewal.done) {
                        batch.add(renewal);
                    }
                }
                sending = !batch.isEmpty();
                if (!sending) {
                    return;
                }
                CompletableFuture<Result> response = sender.send(
                        batch.stream().mapToLong(renewal -> renewal.leaseId).toArray());
                var _ = response.thenAcceptAsync(result -> complete(batch, result), eventLoop);
                var _ = tasks.orTimeout(response.copy(), timeout).whenComplete((result, _) -> {
                    if (result == null) {
                        eventLoop.execute(() -> batch.forEach(onSlow));
                    }
                });
                var _ = tasks.orTimeout(response.copy(), batchDelay).whenComplete((result, _) -> {
                    if (result instanceof Result.Failed) {
                        tasks.executeAfter(PeerQueries.RETRY_MILLIS, eventLoop, this::send);
                    } else {
                        eventLoop.execute(this::send);
                    }
                });
            }

            private void complete(List<Renewal> batch, Result result) {
                for (int i = 0; i < batch.size(); i++) {
                    if (result instanceof Result.Failed(ApiError error)) {
                        onFailure.accept(batch.get(i), error);
                    } else {
                        batch.get(i).complete(((Result.Renewed) result).ttlSeconds()[i], null);
                    }
                }
            }
        }
    }
}
