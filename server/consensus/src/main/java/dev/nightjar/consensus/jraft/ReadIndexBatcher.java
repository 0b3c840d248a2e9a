/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.ReadOnlyOption;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.common.Supervisor;
import dev.nightjar.common.TaskRunner;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Implements linearizable reads with JRaft's ReadIndex. Thread-safe.
 *
 * <p>At most one ReadIndex round is in flight, and all readers that arrive during it share the next one. A reader must
 * not join the current round, whose index may have been fixed before the reader arrived.
 *
 * <p>A sole member skips the round, because it acknowledges writes only after applying them. A sole voter with learners
 * must not: a learner may apply and acknowledge a write first. JRaft completes its rounds without a message.
 */
final class ReadIndexBatcher {
    private static final byte[] NO_CONTEXT = {};

    /** Disables JRaft's timeout, because the round's own timeout covers all attempts. */
    private static final long NO_TIMEOUT = -1;

    /** A new leader must first commit an entry of its term, which takes about a round trip and an fsync. */
    private static final long RETRY_MILLIS = 10;

    /** With two election timeouts added, a round outlasts its readers, so a slow round is never abandoned in vain. */
    private static final Duration MIN_ROUND_TIMEOUT = Duration.ofSeconds(10);

    private final NodeImpl node;
    private final JraftStateMachine stateMachine;
    private final JraftMembership membership;
    private final TaskRunner executor;
    private final BooleanSupplier stopped;
    private final Duration timeout;

    @GuardedBy("this")
    private @Nullable CompletableFuture<Long> currentRound;

    @GuardedBy("this")
    private @Nullable CompletableFuture<Long> nextRound;

    ReadIndexBatcher(
            NodeImpl node,
            JraftStateMachine stateMachine,
            JraftMembership membership,
            TaskRunner executor,
            BooleanSupplier stopped,
            Duration electionTimeout) {
        this.node = node;
        this.stateMachine = stateMachine;
        this.membership = membership;
        this.executor = executor;
        this.stopped = stopped;
        this.timeout = MIN_ROUND_TIMEOUT.plus(electionTimeout).plus(electionTimeout);
    }

    /** Returns a barrier that covers all entries acknowledged before this call. */
    CompletableFuture<Long> next() {
        if (membership.isSoleMember() && stateMachine.role().isLeader()) {
            return CompletableFuture.completedFuture(stateMachine.appliedIndex());
        }
        CompletableFuture<Long> started;
        synchronized (this) {
            if (currentRound != null) {
                if (nextRound == null) {
                    nextRound = new CompletableFuture<>();
                }
                return nextRound.copy();
            }
            started = new CompletableFuture<>();
            currentRound = started;
        }
        startRound(started);
        return started.copy();
    }

    /** Retries the current round with the new leader, because the old one may never respond. */
    void onLeaderChange() {
        CompletableFuture<Long> round;
        synchronized (this) {
            round = currentRound;
        }
        if (round != null) {
            executor.execute(() -> attempt(round));
        }
    }

    private void startRound(CompletableFuture<Long> round) {
        Supervisor.observe(executor.orTimeout(round, timeout).whenComplete((_, _) -> onRoundComplete()));
        attempt(round);
    }

    private void onRoundComplete() {
        CompletableFuture<Long> next;
        synchronized (this) {
            next = nextRound;
            nextRound = null;
            currentRound = next;
        }
        if (next != null) {
            startRound(next);
        }
    }

    private void attempt(CompletableFuture<Long> round) {
        try {
            node.readIndex(ReadOnlyOption.ReadOnlySafe, NO_CONTEXT, new ReadIndexClosure(NO_TIMEOUT) {
                @Override
                public void run(Status status, long index, byte[] context) {
                    onReadIndex(round, status, index);
                }
            });
        } catch (RuntimeException e) {
            round.completeExceptionally(
                    new ConsensusException(ProposalFailure.STOPPED, String.valueOf(e.getMessage())));
        }
    }

    private void onReadIndex(CompletableFuture<Long> round, Status status, long index) {
        if (status.isOk()) {
            round.complete(Math.max(index, stateMachine.appliedIndex()));
        } else if (status.getRaftError() == RaftError.EAGAIN) {
            executor.executeAfter(RETRY_MILLIS, () -> {
                if (!round.isDone()) {
                    attempt(round);
                }
            });
        } else {
            round.completeExceptionally(
                    new ConsensusException(failureOf(status), "read barrier failed: " + status.getErrorMsg()));
        }
    }

    /** Maps a JRaft status. A shutdown status alone is ambiguous, because a follower also receives the leader's. */
    private ProposalFailure failureOf(Status status) {
        if (stopped.getAsBoolean()) {
            return ProposalFailure.STOPPED;
        }
        return status.getRaftError() == RaftError.EBUSY ? ProposalFailure.OVERLOADED : ProposalFailure.NOT_LEADER;
    }
}
