/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The replicated log as the rest of the server sees it. All methods may be called from any thread and none of them
 * blocks, but for {@link #close}.
 */
public interface Consensus extends AutoCloseable {

    /**
     * Proposes one log entry. Exactly one of two things follows: the entry reaches {@link StateMachine#apply} of this
     * member with {@code proposal} attached, or {@link Proposal#failed} is called. After a failure with {@link
     * ProposalFailure#LEADERSHIP_LOST} the entry may still be applied later, without the proposal.
     *
     * @param command the entry's bytes, at least one; must not be changed afterwards
     * @param term the one in which this member has to lead: the log has the entry with this term or not at all
     */
    void propose(ByteBuffer command, long term, Proposal proposal);

    /**
     * Completes with a log index once every entry acknowledged before the call is applied here. Fails with {@link
     * ConsensusException}, or with {@link java.util.concurrent.TimeoutException} if that takes longer than the caller
     * wants to wait.
     */
    CompletableFuture<Long> readBarrier(Duration limit);

    /** A snapshot of the member's place in the log; cheap. */
    ConsensusStatus status();

    /** Hands leadership to another voter; completes when this member follows it. */
    CompletableFuture<Void> transferLeadership(MemberId target);

    /**
     * Saves a snapshot of the state machine and completes with its index. The log is cut behind the snapshot before
     * this one, so that a member that is a little behind need not load a snapshot. Does nothing if nothing was applied
     * since the last.
     */
    CompletableFuture<Long> snapshot();

    /** Returns the work without which this member makes no progress: writing the log and the vote, and applying. */
    default List<Activity> activities() {
        return List.of();
    }

    /**
     * Sets whether this member may lead. An ineligible member rejects proposals and starts no elections, but still
     * votes and follows. If it leads, it has half an election timeout for {@link #transferLeadership} and then stops
     * sending heartbeats. Needs neither the disk nor any lock.
     */
    default void setEligible(boolean eligible) {}

    /** Changes who takes part. An implementation for a fixed set of members may leave this out. */
    default Membership membership() {
        throw new UnsupportedOperationException("the members are fixed");
    }

    /** Stops taking part; waits until no callback runs any more. */
    @Override
    void close();
}
