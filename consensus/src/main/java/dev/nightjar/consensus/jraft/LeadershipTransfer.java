/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.core.NodeImpl;
import dev.nightjar.common.TaskRunner;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.consensus.jraft.JraftStateMachine.Role;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Transfers leadership, one transfer at a time. JRaft only starts a transfer, so the outcome is derived from the
 * following role changes. Thread-safe.
 */
final class LeadershipTransfer {
    private final NodeImpl node;
    private final TaskRunner executor;
    private final Duration timeout;
    private final AtomicReference<@Nullable Attempt> current = new AtomicReference<>();

    LeadershipTransfer(NodeImpl node, TaskRunner executor, Duration timeout) {
        this.node = node;
        this.executor = executor;
        this.timeout = timeout;
    }

    private record Attempt(MemberId target, CompletableFuture<Void> done) {}

    /**
     * Starts a transfer. The future completes when this member follows {@code target}, and fails if another member wins
     * or no leader is elected in time.
     */
    CompletableFuture<Void> transferTo(MemberId target) {
        Attempt attempt = new Attempt(target, new CompletableFuture<>());
        if (!current.compareAndSet(null, attempt)) {
            return CompletableFuture.failedFuture(
                    new ConsensusException(ProposalFailure.OVERLOADED, "another transfer is in progress"));
        }
        var _ = attempt.done.whenComplete((_, _) -> current.compareAndSet(attempt, null));
        executor.execute(() -> begin(attempt));
        return executor.orTimeout(attempt.done, timeout)
                .exceptionallyCompose(failure -> CompletableFuture.failedFuture(
                        failure instanceof ConsensusException
                                ? failure
                                : new ConsensusException(
                                        ProposalFailure.LEADERSHIP_LOST, "timed out waiting for the new leader")));
    }

    private void begin(Attempt attempt) {
        if (PeerIds.peerOf(attempt.target).equals(node.getServerId()) && node.isLeader()) {
            attempt.done.complete(null);
            return;
        }
        Status status = node.transferLeadershipTo(PeerIds.peerOf(attempt.target));
        if (!status.isOk()) {
            attempt.done.completeExceptionally(
                    new ConsensusException(ProposalFailure.NOT_LEADER, String.valueOf(status.getErrorMsg())));
        }
    }

    /** Completes the current transfer once a leader is known. */
    void onRoleChange(Role role) {
        Attempt attempt = current.get();
        if (attempt == null) {
            return;
        }
        if (attempt.target.equals(role.leader())) {
            attempt.done.complete(null);
        } else if (role.leader() != null) {
            attempt.done.completeExceptionally(new ConsensusException(
                    ProposalFailure.LEADERSHIP_LOST, "member " + role.leader() + " became the leader"));
        }
    }
}
