/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.node;

import dev.nightjar.base.TaskRunner;
import dev.nightjar.node.admission.StateGrowth;
import dev.nightjar.node.admission.StateLimit;
import dev.nightjar.node.admission.StoreQuota;
import dev.nightjar.node.maintenance.CompactionWaiters.CompactionWaiter;
import dev.nightjar.node.maintenance.StoreMaintenance;
import dev.nightjar.node.proposal.PendingWrite;
import dev.nightjar.node.proposal.Proposer;
import dev.nightjar.node.proposal.ReadBarrier;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.Caller;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Admits writes and proposes them to the Raft log. Thread-safe. */
public final class WritePath {
    private static final long RETRY_MILLIS = 20;

    /** A write that has waited this long for a compaction fails with a retryable error. */
    private static final long MAX_WAIT_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final Proposer proposer;
    private final StateLimit stateLimit;
    private final StoreQuota quota;
    private final StoreMaintenance maintenance;
    private final AutomaticActionObserver automaticActions;
    private final ReadBarrier readBarrier;
    private final TaskRunner tasks;
    private final Executor ticker;

    WritePath(
            Proposer proposer,
            StateLimit stateLimit,
            StoreQuota quota,
            StoreMaintenance maintenance,
            AutomaticActionObserver automaticActions,
            ReadBarrier readBarrier,
            NodeThreads threads) {
        this.proposer = proposer;
        this.stateLimit = stateLimit;
        this.quota = quota;
        this.maintenance = maintenance;
        this.automaticActions = automaticActions;
        this.readBarrier = readBarrier;
        this.tasks = threads.tasks;
        this.ticker = threads.ticker;
    }

    /** See {@link StoreQuota#requestSpace}. */
    public StoreQuota.@Nullable SpaceRequest requestSpace(long costBytes) {
        return quota.requestSpace(costBytes);
    }

    /** Proposes a write. Must be called on the write's event loop. */
    public void submit(PendingWrite write) {
        proposer.submitForClient(write);
    }

    /**
     * Proposes a write, or fails it if the voters have no memory for what it may add. A write that does not fit first waits
     * for an unfinished compaction.
     *
     * @param canceled whether its caller has left, after which a waiting write is not proposed
     */
    public void submit(PendingWrite write, StateGrowth growth, BooleanSupplier canceled) {
        if (stateLimit.admit(write, growth) == null) {
            submit(write);
            return;
        }
        long deadlineNanos = System.nanoTime() + MAX_WAIT_NANOS;
        // Another member may have acknowledged a compaction or a revocation that this one has yet to apply.
        readBarrier.await(write.eventLoop(), error -> {
            if (error == null) {
                awaitMemory(write, growth, () -> canceled.getAsBoolean() || System.nanoTime() - deadlineNanos > 0);
            } else {
                write.fail(error);
            }
        });
    }

    private void awaitMemory(PendingWrite write, StateGrowth growth, BooleanSupplier expired) {
        if (tasks.isClosed() || expired.getAsBoolean()) {
            write.fail(tasks.isClosed() ? ApiError.STOPPED : ApiError.TOO_MANY_REQUESTS);
            return;
        }
        StateLimit.Shortage shortage = stateLimit.admit(write, growth);
        if (shortage == null) {
            submit(write);
        } else if (shortage.reclaimable()) {
            quota.onCompactionAwaited();
            tasks.executeAfter(RETRY_MILLIS, write.eventLoop(), () -> awaitMemory(write, growth, expired));
        } else {
            write.fail(stateLimit.reject(shortage));
        }
    }

    /** Proposes a command of this member; calls back on the ticker. */
    public void submit(CommandType type, byte[] body, Consumer<Result> callback) {
        submit(observed(PendingWrite.of(type, body, ticker, callback)));
    }

    /** Like {@link #submit(CommandType, byte[], Consumer)}, with the permissions of a user. */
    public void submit(CommandType type, byte[] body, Caller caller, Consumer<Result> callback) {
        submit(observed(PendingWrite.of(type, body, ticker, callback).withCaller(caller)));
    }

    /** Proposes a command that is appended in the given term or not at all; calls back on the ticker. */
    public void submitAsLeader(long term, CommandType type, byte[] body, Consumer<Result> callback) {
        proposer.submitAsLeader(term, List.of(PendingWrite.of(type, body, ticker, callback)));
    }

    /** Submits a command that no client has requested. */
    void submitAutomatically(PendingWrite write) {
        proposer.submit(observed(write));
    }

    PendingWrite observed(PendingWrite write) {
        return write.observedBy((body, result) -> automaticActions.onCommand(write.type(), body, result));
    }

    /** See {@link StoreMaintenance#newCompactionWaiter}. */
    public @Nullable CompactionWaiter newCompactionWaiter(Executor eventLoop) {
        return maintenance.newCompactionWaiter(eventLoop);
    }
}
