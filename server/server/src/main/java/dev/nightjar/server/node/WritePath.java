/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.Result;
import dev.nightjar.server.node.maintenance.CompactionWaiters.CompactionWaiter;
import dev.nightjar.server.node.maintenance.StateGrowth;
import dev.nightjar.server.node.maintenance.StateLimit;
import dev.nightjar.server.node.maintenance.StoreMaintenance;
import dev.nightjar.server.node.maintenance.StoreQuota;
import dev.nightjar.server.node.proposal.PendingWrite;
import dev.nightjar.server.node.proposal.Proposer;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Admits writes and proposes them to the Raft log. Thread-safe. */
public final class WritePath {
    private final Proposer proposer;
    private final StateLimit stateLimit;
    private final StoreQuota quota;
    private final StoreMaintenance maintenance;
    private final AutomaticActionObserver automaticActions;
    private final Executor ticker;

    WritePath(
            Proposer proposer,
            StateLimit stateLimit,
            StoreQuota quota,
            StoreMaintenance maintenance,
            AutomaticActionObserver automaticActions,
            Executor ticker) {
        this.proposer = proposer;
        this.stateLimit = stateLimit;
        this.quota = quota;
        this.maintenance = maintenance;
        this.automaticActions = automaticActions;
        this.ticker = ticker;
    }

    /** See {@link StoreQuota#requestSpace}. */
    public StoreQuota.@Nullable SpaceRequest requestSpace(long costBytes) {
        return quota.requestSpace(costBytes);
    }

    /** Proposes a write. Must be called on the write's event loop. */
    public void submit(PendingWrite write) {
        submit(write, StateGrowth.NONE);
    }

    /** Proposes a write, or fails it if the members have no memory for what it may add. */
    public void submit(PendingWrite write, StateGrowth growth) {
        ApiError error = stateLimit.admit(write, growth);
        if (error == null) {
            proposer.submitForClient(write);
        } else {
            write.fail(error);
        }
    }

    /** Proposes a command of this member; calls back on the ticker. */
    public void submit(CommandType type, byte[] body, Consumer<Result> callback) {
        submit(observed(PendingWrite.of(type, body, ticker, callback)));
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
