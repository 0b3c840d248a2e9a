/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import dev.nightjar.consensus.Membership.MembershipFailure;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Changes who takes part. Only the leader can, one change at a time; every change is safe by itself, whatever crashes
 * when. Futures fail with {@link MembershipException}. All methods may be called from any thread.
 * A future completes when the new configuration is committed, past its joint stage.
 */
public interface Membership {

    /** The members as this member knows them; may lag behind. */
    Members members();

    /**
     * Whether a member, which may be this one, still takes part: it leads, or its vote may count. For one that is being
     * removed that ends when its removal is committed, as far as this member knows.
     */
    boolean needs(MemberId member);

    /** Whether this member is a voter, and not only in the new half of a joint configuration. */
    boolean isVoter();

    /** Whether this member leads and another has responded to it within an election timeout. May wait for a lock. */
    boolean isResponsive(MemberId member);

    /** Where another member's log ended when it last answered this one, which leads; 0 if it has not. */
    long logEnd(MemberId member);

    /**
     * Adds a voter that runs and waits with an empty log. Completes when it has caught up and its vote counts; fails
     * with {@link MembershipFailure#NOT_CAUGHT_UP} if it cannot be reached. Does nothing if it is a voter.
     */
    CompletableFuture<Void> addVoter(MemberId member);

    /** Adds a learner, which need not run yet. Does nothing if it takes part in any way. */
    CompletableFuture<Void> addLearner(MemberId member);

    /**
     * Turns a learner into a voter. Two steps: if leadership goes between them the member takes part no more, and
     * {@link #addVoter} on the next leader finishes the job.
     */
    CompletableFuture<Void> promote(MemberId learner);

    /** Removes a voter or a learner. Does nothing if it takes no part. A leader that removes itself steps down. */
    CompletableFuture<Void> remove(MemberId member);

    /**
     * Who takes part in the log.
     *
     * @param voters those whose majority decides
     * @param learners those who get all entries and decide nothing
     */
    public record Members(List<MemberId> voters, List<MemberId> learners) {
        public Members {
            voters = List.copyOf(voters);
            learners = List.copyOf(learners);
        }
    }

    /** Why a change of members did not happen. */
    public enum MembershipFailure {
        /** This member does not lead. */
        NOT_LEADER,
        /** Another change or a transfer of leadership is under way. */
        BUSY,
        /** The new member cannot be reached, or does not keep up. */
        NOT_CAUGHT_UP,
        /** Leadership went meanwhile; the change may or may not have happened, or half of it. */
        LEADERSHIP_LOST,
        /** The engine has stopped or failed. */
        STOPPED
    }

    /** A change of members failed. */
    public static final class MembershipException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        /** The kind of failure. */
        private final MembershipFailure failure;

        public MembershipException(MembershipFailure failure, String message) {
            super(message);
            this.failure = failure;
        }

        /** The kind of failure. */
        public MembershipFailure failure() {
            return failure;
        }
    }
}
