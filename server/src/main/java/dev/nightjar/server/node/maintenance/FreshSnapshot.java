/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.maintenance;

import dev.nightjar.common.TaskRunner;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.core.apply.Result;
import dev.nightjar.server.node.proposal.PendingWrite;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;

/**
 * Takes snapshots of the store's files as they are now. If nothing was written since the last one, the engine takes
 * none, though that one still has links to the files that were packed since: so an entry that changes nothing goes
 * before. Any thread.
 */
public final class FreshSnapshot {
    private static final int TRIES = 20;
    private static final long PAUSE_MILLIS = 500;

    private final Consensus consensus;
    private final Executor ticker;
    private final TaskRunner tasks;
    private final Consumer<PendingWrite> submit;

    /**
     * @param ticker where entries are submitted from
     * @param submit puts one into the log
     */
    public FreshSnapshot(Consensus consensus, Executor ticker, TaskRunner tasks, Consumer<PendingWrite> submit) {
        this.tasks = tasks;
        this.consensus = consensus;
        this.ticker = ticker;
        this.submit = submit;
    }

    /** Takes one, and then removes the one before. If another is being taken, it waits for that, but not for ever. */
    public CompletableFuture<Long> take() {
        CompletableFuture<Result> answer = new CompletableFuture<>();
        PendingWrite entry = PendingWrite.ofNothing(ticker, answer::complete);
        try {
            ticker.execute(() -> submit.accept(entry));
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(e);
        }
        // Also if the entry was refused: there may have been others.
        return answer.thenCompose(_ -> take(TRIES));
    }

    private CompletableFuture<Long> take(int triesLeft) {
        return consensus.snapshot().exceptionallyCompose(failure -> {
            if (triesLeft == 1 || !isAnotherUnderWay(failure)) {
                return CompletableFuture.failedFuture(failure);
            }
            Executor later = task -> tasks.executeAfter(PAUSE_MILLIS, task);
            return CompletableFuture.runAsync(() -> {}, later).thenCompose(_ -> take(triesLeft - 1));
        });
    }

    private static boolean isAnotherUnderWay(Throwable failure) {
        return failure instanceof ConsensusException exception && exception.failure() == ProposalFailure.OVERLOADED;
    }
}
