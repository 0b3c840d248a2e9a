/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.common.TaskRunner;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.core.ApiError;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What a linearizable read waits for, also while there is no leader. Called on the loops, each with its own reads.
 *
 * @param stopped whether this member cannot go on, as after its removal
 * @param timeout how long one read waits
 * @param late reads that have waited so long in vain
 * @param repeated barriers that failed, after which their reads tried again
 * @param capacity limits waiting reads, because those of cancelled calls no longer count against the request budget
 */
public record ReadBarrier(
        Consensus consensus,
        TaskRunner tasks,
        BooleanSupplier stopped,
        Duration timeout,
        LongAdder late,
        LongAdder repeated,
        Semaphore capacity) {
    /** Between two tries: far shorter than an election. */
    private static final long PAUSE_MILLIS = 50;

    /** Allows as many waiting reads as the request budget allows open calls. */
    private static final int HEAP_BYTES_PER_READ = 8 << 10;

    public ReadBarrier(Consensus consensus, TaskRunner tasks, BooleanSupplier stopped, Duration timeout) {
        int maxReads = Math.clamp(Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_READ, 1, Integer.MAX_VALUE);
        this(consensus, tasks, stopped, timeout, new LongAdder(), new LongAdder(), new Semaphore(maxReads));
    }

    /** Calls back, on the loop, as {@code Node.afterReadBarrier} promises. */
    public void await(Executor loop, Consumer<@Nullable ApiError> then) {
        if (!capacity.tryAcquire()) {
            then.accept(ApiError.TOO_MANY_REQUESTS);
            return;
        }
        await(loop, timeout, error -> {
            capacity.release();
            then.accept(error);
        });
    }

    /** The same with another timeout, for callers that limit their number themselves. */
    public void await(Executor loop, Duration limit, Consumer<@Nullable ApiError> then) {
        await(loop, then, System.nanoTime() + limit.toNanos());
    }

    @SuppressWarnings("FutureReturnValueIgnored") // the callback is the whole reaction
    private void await(Executor loop, Consumer<@Nullable ApiError> then, long endNanos) {
        CompletableFuture<Long> barrier =
                consensus.readBarrier(Duration.ofNanos(Math.max(0, endNanos - System.nanoTime())));
        if (barrier.isDone() && !barrier.isCompletedExceptionally()) {
            then.accept(null);
            return;
        }
        barrier.whenComplete((index, failure) -> {
            if (failure == null || isStopped(failure) || stopped.getAsBoolean()) {
                loop.execute(() -> then.accept(failure == null ? null : ApiError.STOPPED));
            } else if (endNanos - System.nanoTime() <= 0) {
                late.increment();
                loop.execute(() -> then.accept(ApiError.TIMEOUT));
            } else {
                repeated.increment();
                tasks.executeAfter(PAUSE_MILLIS, loop, () -> await(loop, then, endNanos));
            }
        });
    }

    private static boolean isStopped(Throwable failure) {
        // A dependent stage wraps what the barrier failed with.
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
        return cause instanceof ConsensusException e && e.failure() == ProposalFailure.STOPPED;
    }
}
