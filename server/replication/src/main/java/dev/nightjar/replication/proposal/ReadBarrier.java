/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.base.Supervisor;
import dev.nightjar.base.TaskRunner;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.state.ApiError;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Delays a linearizable read until this member has applied every write that was acknowledged before it (Raft's
 * ReadIndex). A failed barrier is retried until the timeout, so reads survive an election. Thread-safe; each call is
 * made on the event loop that receives the callback. Callers bound the number of their reads, usually by memory.
 */
public final class ReadBarrier {
    private static final long RETRY_MILLIS = 50;

    private final Consensus consensus;
    private final TaskRunner tasks;
    private final BooleanSupplier isStopped;
    private final Duration requestTimeout;
    private final LongAdder timeouts = new LongAdder();
    private final LongAdder retries = new LongAdder();

    /** The reads that arrive in one iteration of an event loop share a barrier, which starts after the last of them. */
    private final Map<Executor, List<Consumer<@Nullable ApiError>>> groups = new ConcurrentHashMap<>();

    private volatile @Nullable Source source;

    /** The cluster that acknowledges the writes of a standby. Thread-safe. */
    public interface Source {

        /** Returns false once this member knows that its own cluster accepts writes. */
        boolean isActive();

        /** Completes when the Raft log has committed all revisions that the source had acknowledged before this call. */
        CompletableFuture<?> catchUp();
    }

    public ReadBarrier(Consensus consensus, TaskRunner tasks, BooleanSupplier isStopped, Duration requestTimeout) {
        this.consensus = consensus;
        this.tasks = tasks;
        this.isStopped = isStopped;
        this.requestTimeout = requestTimeout;
    }

    /** Calls back with null once the barrier has passed, or with an error. The callback may run before this returns. */
    public void await(Executor eventLoop, Consumer<@Nullable ApiError> callback) {
        await(eventLoop, requestTimeout, callback);
    }

    private void awaitInGroup(Executor eventLoop, Consumer<@Nullable ApiError> callback) {
        if (consensus.needsNoBarrier()) {
            callback.accept(null);
            return;
        }
        List<Consumer<@Nullable ApiError>> group = groups.get(eventLoop);
        if (group != null) {
            group.add(callback);
            return;
        }
        groups.put(eventLoop, new ArrayList<>(List.of(callback)));
        eventLoop.execute(() -> startGroup(eventLoop));
    }

    private void startGroup(Executor eventLoop) {
        var group = Objects.requireNonNull(groups.remove(eventLoop));
        // A task for each, so that a callback that throws loses no other.
        await(eventLoop, error -> group.forEach(callback -> eventLoop.execute(() -> callback.accept(error))));
    }

    public void setSource(Source newSource) {
        source = newSource;
    }

    /**
     * Like {@link #await(Executor, Consumer)}, for a read of keys; it must be called on {@code eventLoop}. On a standby, such a read must also see the source's
     * writes.
     */
    public void awaitKeys(Executor eventLoop, Consumer<@Nullable ApiError> callback) {
        Source standby = source;
        if (standby == null || !standby.isActive()) {
            awaitInGroup(eventLoop, callback);
            return;
        }
        // Raft's barrier comes last, so that it also reveals a promotion.
        Supervisor.observe(standby.catchUp()
                .handle((_, failure) -> failure == null)
                .thenAcceptAsync(
                        caughtUp -> await(
                                eventLoop,
                                error -> callback.accept(
                                        error == null && !caughtUp && standby.isActive()
                                                ? ApiError.STANDBY_NOT_FOLLOWING
                                                : error)),
                        eventLoop));
    }

    /** Waits with a custom timeout. */
    public void await(Executor eventLoop, Duration timeout, Consumer<@Nullable ApiError> callback) {
        attempt(eventLoop, callback, System.nanoTime() + timeout.toNanos());
    }

    private void attempt(Executor eventLoop, Consumer<@Nullable ApiError> callback, long deadlineNanos) {
        CompletableFuture<Long> barrier =
                consensus.readBarrier(Duration.ofNanos(Math.max(0, deadlineNanos - System.nanoTime())));
        if (barrier.isDone() && !barrier.isCompletedExceptionally()) {
            callback.accept(null);
            return;
        }
        Supervisor.observe(barrier.whenComplete((_, failure) -> {
            if (failure == null || isShutdown(failure) || isStopped.getAsBoolean()) {
                eventLoop.execute(() -> callback.accept(failure == null ? null : ApiError.STOPPED));
            } else if (deadlineNanos - System.nanoTime() <= 0) {
                timeouts.increment();
                eventLoop.execute(() -> callback.accept(ApiError.TIMEOUT));
            } else {
                retries.increment();
                tasks.executeAfter(RETRY_MILLIS, eventLoop, () -> attempt(eventLoop, callback, deadlineNanos));
            }
        }));
    }

    private static boolean isShutdown(Throwable failure) {
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
        return cause instanceof ConsensusException e && e.failure() == ProposalFailure.STOPPED;
    }

    /** Returns how long a read waits by default. */
    public Duration timeout() {
        return requestTimeout;
    }

    public long timeoutCount() {
        return timeouts.sum();
    }

    public long retryCount() {
        return retries.sum();
    }
}
