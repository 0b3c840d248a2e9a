/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.error.RaftError;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Limits the number and size of proposals that are not yet applied or failed, so that JRaft's queues never fill.
 * Thread-safe.
 */
final class ProposalWindow {
    private final int maxCount;
    private final long maxBytes;

    @GuardedBy("this")
    private int count;

    @GuardedBy("this")
    private long bytes;

    ProposalWindow(int maxCount, long maxBytes) {
        this.maxCount = maxCount;
        this.maxBytes = maxBytes;
    }

    /** Reserves capacity for a proposal, and returns the closure to pass to JRaft, or null if the window is full. */
    synchronized @Nullable Permit tryAcquire(Proposal proposal, int size) {
        if (count == maxCount || bytes + size > maxBytes) {
            return null;
        }
        Permit permit = new Permit(proposal, size);
        count++;
        bytes += size;
        return permit;
    }

    private synchronized void release(int size) {
        count--;
        bytes -= size;
        if (count == 0) {
            notifyAll();
        }
    }

    synchronized boolean isEmpty() {
        return count == 0;
    }

    /** Waits until no proposal is in flight. Returns false on timeout. */
    synchronized boolean awaitEmpty(Duration timeout) throws InterruptedException {
        for (int i = 0; count > 0 && i < 10; i++) {
            wait(timeout.toMillis() / 10);
        }
        return count == 0;
    }

    /**
     * Maps a JRaft status to the outcome of a proposal. JRaft uses {@code EPERM} both before appending and for pending
     * entries when it steps down, so only the message distinguishes them. Anything uncertain counts as an unknown
     * outcome.
     */
    private static ProposalFailure failureOf(Status status) {
        String message = String.valueOf(status.getErrorMsg());
        return switch (RaftError.forNumber(status.getCode())) {
            case EBUSY -> ProposalFailure.NOT_LEADER; // a leadership transfer, since JRaft's queues never fill
            case EPERM ->
                message.startsWith("Is not leader") || message.startsWith("expected_term=")
                        ? ProposalFailure.NOT_LEADER
                        : ProposalFailure.LEADERSHIP_LOST;
            case ENODESHUTDOWN, EHOSTDOWN, ESTATEMACHINE, EIO, ESTOP -> ProposalFailure.STOPPED;
            default -> ProposalFailure.LEADERSHIP_LOST;
        };
    }

    /**
     * Accompanies a proposal through JRaft. Its capacity is released once: by {@link #deliver} when the entry is
     * applied, or by {@link #run} when JRaft fails it.
     */
    final class Permit implements Closure {
        private final Proposal proposal;
        private final int size;
        private final AtomicBoolean released = new AtomicBoolean();

        private Permit(Proposal proposal, int size) {
            this.proposal = proposal;
            this.size = size;
        }

        /** Releases the capacity, and returns the proposal for the state machine to complete. */
        Proposal deliver() {
            if (released.compareAndSet(false, true)) {
                release(size);
            }
            return proposal;
        }

        @Override
        public void run(Status status) {
            if (released.compareAndSet(false, true)) {
                release(size);
                proposal.onFailure(failureOf(status));
            }
        }
    }
}
