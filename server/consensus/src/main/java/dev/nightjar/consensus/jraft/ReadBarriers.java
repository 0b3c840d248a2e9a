/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.base.Supervisor;
import dev.nightjar.base.TaskRunner;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.consensus.jraft.rpc.BarrierRpc;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@link ReadIndex} on the transport's event loop, and holds this member's reads until it has applied their index.
 * Thread-safe; never blocks.
 *
 * <p>The reads that arrive while a batch waits for its index form the next batch. That starts when the index is known, or
 * after a heartbeat interval.
 */
final class ReadBarriers implements BarrierRpc.Handler {
    private static final Logger LOG = LoggerFactory.getLogger(ReadBarriers.class);

    /** With two election timeouts added, a batch outlasts its readers. */
    private static final Duration MIN_TIMEOUT = Duration.ofSeconds(10);

    /** Each peer has one request pending, and another for each heartbeat interval without a quorum. */
    private static final int MAX_PEER_REQUESTS = 1024;

    private static final class Batch {
        final CompletableFuture<Long> applied = new CompletableFuture<>();
        final CompletableFuture<Long> confirmed = new CompletableFuture<>();
        volatile long index = Long.MAX_VALUE;

        /** Whether the batch is queued until its index is applied. Does not change once the batch has started. */
        boolean awaitsApply;
    }

    private final MemberId self;
    private final LongSupplier term;
    private final LongSupplier appliedIndex;
    private final BooleanSupplier stopped;
    private final Runnable notifyFollowers;
    private final Executor eventLoop;
    private final TaskRunner tasks;
    private final Duration timeout;
    private final long retryMillis;
    private final Semaphore peerPermits = new Semaphore(MAX_PEER_REQUESTS);

    @GuardedBy("this")
    private final ArrayDeque<Batch> batches = new ArrayDeque<>();

    /** The last batch, until it starts. A read must not join it later, because its index might be too old. */
    @GuardedBy("this")
    private @Nullable Batch open;

    /** Whether {@link #startBatch} is going to be called. */
    @GuardedBy("this")
    private boolean starting;

    // Confined to the event loop.
    private final ReadIndex readIndex;
    private @Nullable Batch lastStarted;
    private boolean retryScheduled;

    /**
     * @param appliedIndex includes internal entries, and after a failure perhaps entries that have had no effect
     * @param stopped becomes true before a failure shows in {@code appliedIndex}
     * @param notifyFollowers sends the commit index, so that a follower's read does not wait for the leader's apply thread
     */
    ReadBarriers(
            ConsensusConfig config,
            Supplier<ReadIndex.State> raft,
            LongSupplier term,
            LongSupplier appliedIndex,
            BooleanSupplier stopped,
            Runnable notifyFollowers,
            BarrierRpc rpc,
            Executor eventLoop,
            TaskRunner tasks) {
        this.self = config.self();
        this.term = term;
        this.appliedIndex = appliedIndex;
        this.stopped = stopped;
        this.notifyFollowers = notifyFollowers;
        this.eventLoop = eventLoop;
        this.tasks = tasks;
        timeout = MIN_TIMEOUT
                .plus(config.timing().election())
                .plus(config.timing().election());
        retryMillis = config.timing().heartbeat().toMillis();
        readIndex = new ReadIndex(self, raft, new ReadIndex.Peers() {
            @Override
            public void requestTerm(MemberId voter, long ownTerm, long sequence) {
                var _ = rpc.requestTerm(voter, ownTerm) // a failure is left to the next retry
                        .thenAccept(reported -> execute(() -> readIndex.onTerm(voter, sequence, reported)));
            }

            @Override
            public void requestIndex(MemberId leader, long ownTerm, long sequence) {
                Supervisor.observe(rpc.requestIndex(leader, ownTerm)
                        .exceptionally(_ -> ReadIndex.NO_LEADER)
                        .thenAccept(index -> execute(() -> readIndex.onIndex(leader, sequence, index))));
            }
        });
    }

    /** Returns a barrier that covers all entries acknowledged before this call. */
    CompletableFuture<Long> next() {
        return join(true).applied.copy();
    }

    /**
     * Like {@link #next}, but does not wait until the read index is applied. Completes with the read index, or with
     * {@link ReadIndex#NO_LEADER}.
     */
    CompletableFuture<Long> nextIndex() {
        return join(false).confirmed.copy();
    }

    private Batch join(boolean awaitsApply) {
        Batch batch;
        boolean start;
        synchronized (this) {
            if (open == null) {
                open = new Batch();
            }
            batch = open;
            if (awaitsApply && !batch.awaitsApply) {
                batch.awaitsApply = true;
                batches.add(batch);
            }
            start = !starting;
            starting = true;
        }
        if (start) {
            execute(this::startBatch);
        }
        return batch;
    }

    private void startBatch() {
        Batch batch;
        synchronized (this) {
            batch = open;
            open = null;
            starting = batch != null;
        }
        lastStarted = batch;
        if (batch == null) {
            return;
        }
        CompletableFuture<Long> index = batch.confirmed;
        var _ = tasks.orTimeout(batch.awaitsApply ? batch.applied : index.copy(), timeout)
                .whenComplete((_, _) -> index.complete(ReadIndex.NO_LEADER));
        Supervisor.observe(index.thenAccept(result -> onIndex(batch, result)));
        readIndex.onRequest(self, 0, index);
    }

    private void onIndex(Batch batch, long index) {
        if (index >= 0) {
            batch.index = index;
        } else {
            fail(batch);
        }
        release();
        execute(() -> {
            if (batch.equals(lastStarted)) {
                startBatch();
            }
        });
    }

    /** Completes the batches that can be. Must be called when the applied index advances and when the member stops. */
    void release() {
        long applied = appliedIndex.getAsLong();
        boolean failed = stopped.getAsBoolean();
        for (Batch batch = poll(applied, failed); batch != null; batch = poll(applied, failed)) {
            if (failed) {
                fail(batch);
            } else {
                batch.applied.complete(applied);
            }
        }
    }

    private synchronized @Nullable Batch poll(long applied, boolean failed) {
        Batch first = batches.peek();
        return first != null && (failed || first.index <= applied || first.applied.isDone()) ? batches.remove() : null;
    }

    private void fail(Batch batch) {
        batch.applied.completeExceptionally(
                stopped.getAsBoolean()
                        ? new ConsensusException(ProposalFailure.STOPPED, "this member has stopped")
                        : new ConsensusException(ProposalFailure.NOT_LEADER, "no leader has confirmed the read"));
    }

    void onRoleChange() {
        release();
        execute(readIndex::retry);
    }

    @Override
    public long term() {
        return term.getAsLong();
    }

    @Override
    public CompletableFuture<Long> readIndex(MemberId requester, long requesterTerm) {
        if (!peerPermits.tryAcquire()) {
            return CompletableFuture.completedFuture(ReadIndex.NO_LEADER);
        }
        CompletableFuture<Long> index = new CompletableFuture<>();
        execute(() -> {
            readIndex.onRequest(requester, requesterTerm, index);
            notifyFollowers.run();
            var _ = tasks.orTimeout(index, timeout).whenComplete((_, _) -> peerPermits.release());
        });
        return index;
    }

    private void execute(Runnable step) {
        try {
            eventLoop.execute(() -> {
                step.run();
                if (readIndex.hasPendingReads() && !retryScheduled && !tasks.isClosed()) {
                    retryScheduled = true;
                    tasks.executeAfter(retryMillis, this::execute, this::retry);
                }
            });
        } catch (RejectedExecutionException e) {
            LOG.debug("the event loop has stopped, so the member is about to fail its reads", e);
        }
    }

    private void retry() {
        retryScheduled = false;
        readIndex.retry();
        startBatch();
    }
}
