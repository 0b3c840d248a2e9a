/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import dev.nightjar.consensus.Membership.MembershipFailure;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/**
 * Queries and changes the Raft configuration. Thread-safe.
 *
 * <p>Only the leader can make changes, one at a time, and each change is crash-safe. A future completes when the new
 * configuration has been committed and has left joint consensus, or fails with a {@link MembershipException}.
 */
public interface Membership {

    /** Returns the local view of the configuration, which may be stale. */
    Members members();

    /**
     * Returns whether a member, possibly the local one, is the leader or may still count towards a quorum. For a member
     * that is being removed, this holds until the removal is known to be committed.
     */
    boolean isRequired(MemberId member);

    /** Returns whether this member is a voter. During joint consensus, it must be one in both configurations. */
    boolean isVoter();

    /**
     * Returns whether this member is the leader and {@code member} has responded recently enough to count for its quorum. May block
     * on a lock.
     */
    boolean isResponsive(MemberId member);

    /** Returns the last log index that a follower has acknowledged to this leader as durable, or 0. */
    long lastLogIndex(MemberId member);

    /**
     * Returns whether a follower has acknowledged entries or fetched part of a snapshot from this leader within the
     * last 60 election timeouts, and has not failed to install a snapshot since.
     */
    boolean isAdvancing(MemberId member);

    /**
     * Returns whether a follower keeps up: it has acknowledged what was in this leader's log an election timeout and the
     * measured latency ago.
     */
    boolean isCaughtUp(MemberId member);

    /** Adds a learner, which need not be running yet. Does nothing if the member is already a voter or learner. */
    CompletableFuture<Void> addLearner(MemberId member);

    /**
     * Promotes a learner in two steps, unless it is a voter already. If leadership is lost between them, the member is
     * left out of the configuration, and the next leader must add it as a learner again.
     *
     * <p>Fails with {@link MembershipFailure#NOT_CAUGHT_UP}, and leaves the member a learner, if it is not responsive and
     * {@linkplain #isCaughtUp caught up} until it has stored a new entry, or if the second step then has no response from
     * it for five election timeouts.
     *
     * @param cancelled polled until the member counts towards the quorum; true fails the promotion in the same way
     */
    CompletableFuture<Void> promote(MemberId learner, BooleanSupplier cancelled);

    /** Removes a voter or learner, if present. A leader that removes itself steps down. */
    CompletableFuture<Void> remove(MemberId member);

    /**
     * A Raft configuration.
     *
     * @param voters the members that form the quorum
     * @param learners the members that receive the log but do not vote
     */
    record Members(List<MemberId> voters, List<MemberId> learners) {
        public Members {
            voters = List.copyOf(voters);
            learners = List.copyOf(learners);
        }
    }

    /** Why a membership change failed. */
    enum MembershipFailure {
        /** This member is not the leader. */
        NOT_LEADER,
        /** Another membership change or a leadership transfer is in progress. */
        BUSY,
        /** The new member is unreachable or cannot catch up. */
        NOT_CAUGHT_UP,
        /** Leadership was lost during the change, which may have taken effect fully, partly or not at all. */
        LEADERSHIP_LOST,
        /** This member has been closed or has failed. */
        STOPPED
    }

    /** A membership change failed. */
    final class MembershipException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        private final MembershipFailure failure;

        public MembershipException(MembershipFailure failure, String message) {
            super(message);
            this.failure = failure;
        }

        public MembershipFailure failure() {
            return failure;
        }
    }
}
