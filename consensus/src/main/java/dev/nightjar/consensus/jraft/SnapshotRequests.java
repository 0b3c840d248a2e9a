/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.error.RaftError;
import dev.nightjar.common.TaskRunner;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/** Asks the engine for snapshots of all that is committed. Any thread. */
final class SnapshotRequests {
    /** How long a snapshot waits for the engine to note what is applied, see {@link #begin}. */
    private static final int WAIT_MILLIS = 100;

    private final NodeImpl node;
    private final JraftStateMachine driver;
    private final TaskRunner executor;
    private final BooleanSupplier stopped;

    SnapshotRequests(NodeImpl node, JraftStateMachine driver, TaskRunner executor, BooleanSupplier stopped) {
        this.node = node;
        this.driver = driver;
        this.executor = executor;
        this.stopped = stopped;
    }

    /** Completes with the index of the last entry in the snapshot. */
    CompletableFuture<Long> next() {
        CompletableFuture<Long> result = new CompletableFuture<>();
        long handedOver = driver.committedIndex();
        executor.execute(() -> begin(handedOver, WAIT_MILLIS, result));
        return result;
    }

    /**
     * The engine notes what is applied a moment after the state machine has answered, and would find nothing new until
     * then. Not longer: on a full disk the state machine may be waiting for what a snapshot gives back.
     */
    private void begin(long index, int millisLeft, CompletableFuture<Long> result) {
        if (!stopped.getAsBoolean() && millisLeft > 0 && node.getLastAppliedLogIndex() < index) {
            executor.executeAfter(1, () -> begin(index, millisLeft - 1, result));
        } else {
            try {
                node.snapshot(status -> ended(result, status));
            } catch (ConsensusException e) {
                result.completeExceptionally(e);
            }
        }
    }

    private void ended(CompletableFuture<Long> result, Status status) {
        if (status.isOk()) {
            result.complete(driver.snapshot().getIndex());
        } else {
            ProposalFailure failure =
                    status.getRaftError() == RaftError.EBUSY ? ProposalFailure.OVERLOADED : ProposalFailure.STOPPED;
            result.completeExceptionally(new ConsensusException(failure, "no snapshot: " + status.getErrorMsg()));
        }
    }
}
