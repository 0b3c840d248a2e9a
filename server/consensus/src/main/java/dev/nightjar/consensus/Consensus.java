/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A member's handle to the replicated log. Thread-safe; only {@link #close} blocks. */
public interface Consensus extends AutoCloseable {

    /**
     * Proposes a log entry. Either the entry reaches this member's {@link StateMachine#apply} with {@code proposal}
     * attached, or {@link Proposal#onFailure} is called, but not both. After {@link ProposalFailure#LEADERSHIP_LOST},
     * the entry may still be applied later, without the proposal.
     *
     * @param command the entry's payload; must not be empty or be modified afterwards
     * @param term the term in which this member must be the leader; the entry is never appended in another term
     */
    void propose(ByteBuffer command, long term, Proposal proposal);

    /**
     * Performs a linearizable read barrier (ReadIndex). The future completes with a log index once every entry that was
     * acknowledged before the call has been applied locally. It fails with a {@link ConsensusException}, or with a
     * {@link java.util.concurrent.TimeoutException} after the timeout.
     */
    CompletableFuture<Long> readBarrier(Duration timeout);

    /** Returns whether a {@link #readBarrier} would pass at once, as it usually does on a sole voter. */
    default boolean needsNoBarrier() {
        return false;
    }

    /**
     * Performs a read barrier that waits for no disk. The future completes once a quorum has confirmed that no later
     * leader was elected before the call. Its value is true if this member has also applied all entries that were
     * acknowledged by then. It fails like {@link #readBarrier}.
     *
     * @param term a term in which this member has been reported as the leader
     */
    CompletableFuture<Boolean> confirmLeadership(long term, Duration timeout);

    /** Returns the member's current role and log position, without locking. */
    ConsensusStatus status();

    /** Transfers leadership to another voter. The future completes when this member follows the target. */
    CompletableFuture<Void> transferLeadership(MemberId target);

    /**
     * Takes a Raft snapshot, unless nothing was applied since the last one, and completes with its index. The log is
     * truncated only up to the previous snapshot, so that a slightly lagging follower can still catch up from the log.
     */
    CompletableFuture<Long> snapshot();

    /** Returns whether a proposal has been accepted, and has neither been applied nor failed. */
    default boolean hasPendingProposals() {
        return false;
    }

    /** Returns the activities that this member needs to make progress: log writes, vote writes and apply. */
    default List<Activity> activities() {
        return List.of();
    }

    /** Tests the disk with a write, and completes with true if this member could persist a vote within the timeout. */
    default CompletableFuture<Boolean> probeDisk(Duration timeout) {
        return CompletableFuture.completedFuture(true);
    }

    /**
     * Sets whether this member may be the leader. An ineligible member rejects proposals and starts no elections, but
     * still votes and follows. An ineligible leader has half an election timeout for {@link #transferLeadership} and
     * then stops sending heartbeats. Needs neither the disk nor a lock.
     */
    default void setEligible(boolean eligible) {}

    /** Returns the interface for membership changes. Implementations with a fixed membership need not support it. */
    default Membership membership() {
        throw new UnsupportedOperationException("the membership cannot be changed");
    }

    /** Stops the member and waits for running callbacks to finish. */
    @Override
    void close();
}
