/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.core.NodeImpl;
import dev.nightjar.base.Supervisor;
import dev.nightjar.base.TaskRunner;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.consensus.jraft.JraftStateMachine.Role;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import dev.nightjar.consensus.jraft.rpc.PeerLatency;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Transfers leadership, one transfer at a time. Thread-safe.
 *
 * <p>JRaft rejects proposals during a transfer, and aborts it after one election timeout. The target therefore catches
 * up first, for as long as it makes progress, and JRaft's deadline is extended by the measured latency. JRaft does not
 * report the outcome, so it is derived from the following role changes.
 */
final class LeadershipTransfer {

    /** Limits the extension of JRaft's deadline, and thus the time without writes if the target does not campaign. */
    private static final int MAX_EXTRA_ELECTION_TIMEOUTS = 3;

    /** Allows for slow syncs and a split vote. This member no longer leads by then, so waiting delays nothing. */
    private static final int OUTCOME_ELECTION_TIMEOUTS = 10;

    private final NodeImpl node;
    private final JraftMembership membership;
    private final PeerLatency latency;
    private final TaskRunner executor;
    private final LongSupplier nanoClock;
    private final long electionNanos;

    /** The latest attempt. Writes are guarded by this. */
    private volatile @Nullable Attempt current;

    private record Attempt(MemberId target, CompletableFuture<Void> caughtUp, CompletableFuture<Void> done) {}

    LeadershipTransfer(
            NodeImpl node,
            JraftMembership membership,
            PeerLatency latency,
            TaskRunner executor,
            ConsensusConfig config) {
        this.node = node;
        this.membership = membership;
        this.latency = latency;
        this.executor = executor;
        this.nanoClock = config.environment().nanoClock();
        this.electionNanos = config.timing().election().toNanos();
    }

    /**
     * Starts a transfer, replacing one whose target is still catching up. The future completes when this member follows
     * {@code target}, and fails if another member wins or no leader is elected in time.
     */
    synchronized CompletableFuture<Void> transferTo(MemberId target) {
        if (PeerIds.peerOf(target).equals(node.getServerId()) && node.isLeader(false)) {
            return CompletableFuture.completedFuture(null);
        }
        Attempt previous = current;
        if (previous != null
                && !previous.caughtUp.completeExceptionally(new CancellationException("replaced by another transfer"))
                && !previous.done.isDone()) {
            return CompletableFuture.failedFuture(
                    new ConsensusException(ProposalFailure.OVERLOADED, "another transfer is in progress"));
        }
        long startNanos = nanoClock.getAsLong();
        Attempt attempt = new Attempt(target, membership.awaitReadyToLead(target), new CompletableFuture<>());
        current = attempt;
        Supervisor.observe(attempt.caughtUp
                .thenRunAsync(() -> begin(attempt, nanoClock.getAsLong() - startNanos), executor)
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        attempt.done.completeExceptionally(failure);
                    }
                }));
        return attempt.done.exceptionallyCompose(failure -> CompletableFuture.failedFuture(transferFailed(failure)));
    }

    /** The entries that arrived during the catch-up take about as long again, and TimeoutNow takes a round trip. */
    private void begin(Attempt attempt, long catchUpNanos) {
        var _ = executor.orTimeout(attempt.done, Duration.ofNanos(OUTCOME_ELECTION_TIMEOUTS * electionNanos));
        long extraNanos = Math.min(
                2 * catchUpNanos + latency.heartbeatAllowanceNanos(), MAX_EXTRA_ELECTION_TIMEOUTS * electionNanos);
        JraftOptions.withExtraTime(Duration.ofNanos(extraNanos), () -> {
            Status status = node.transferLeadershipTo(PeerIds.peerOf(attempt.target));
            if (!status.isOk()) {
                throw new ConsensusException(ProposalFailure.NOT_LEADER, String.valueOf(status.getErrorMsg()));
            }
        });
    }

    private static ConsensusException transferFailed(Throwable failure) {
        return switch (failure) {
            case CompletionException e -> transferFailed(Objects.requireNonNull(e.getCause()));
            case ConsensusException e -> e;
            case TimeoutException _ ->
                new ConsensusException(ProposalFailure.LEADERSHIP_LOST, "timed out waiting for the new leader");
            default -> new ConsensusException(ProposalFailure.NOT_LEADER, String.valueOf(failure.getMessage()));
        };
    }

    /** Completes the current transfer once a leader is known. */
    void onRoleChange(Role role) {
        Attempt attempt = current;
        if (attempt == null || role.leader() == null || !attempt.caughtUp.isDone()) {
            return;
        }
        if (attempt.target.equals(role.leader())) {
            attempt.done.complete(null);
        } else {
            attempt.done.completeExceptionally(new ConsensusException(
                    ProposalFailure.LEADERSHIP_LOST, "member " + role.leader() + " became the leader"));
        }
    }
}
