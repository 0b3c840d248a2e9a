/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.replication.maintenance.CompactionWaiters.CompactionWaiter;
import dev.nightjar.replication.maintenance.StoreMaintenance;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.replication.proposal.Proposer;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.Caller;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Proposes writes to the Raft log. Thread-safe. */
public final class WritePath {
    private final Proposer proposer;
    private final StoreMaintenance maintenance;
    private final AutomaticActionObserver automaticActions;
    private final Executor ticker;

    WritePath(
            Proposer proposer,
            StoreMaintenance maintenance,
            AutomaticActionObserver automaticActions,
            Executor ticker) {
        this.proposer = proposer;
        this.maintenance = maintenance;
        this.automaticActions = automaticActions;
        this.ticker = ticker;
    }

    /** Proposes a write. Must be called on the write's event loop. */
    public void submit(PendingWrite write) {
        proposer.submitForClient(write);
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
