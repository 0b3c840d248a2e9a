/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

/** The context that a proposer attaches to an entry and receives back when the entry is applied. */
public interface Proposal {

    /**
     * Called if the entry was rejected or its outcome is unknown. Called at most once, on any thread, possibly before
     * {@link Consensus#propose} returns.
     */
    void onFailure(ProposalFailure failure);

    /**
     * Returns whether this proposal counts against a separate limit, so that ordinary proposals cannot cause its
     * rejection.
     */
    default boolean isUrgent() {
        return false;
    }

    /** Why a proposal or another {@link Consensus} operation failed. */
    enum ProposalFailure {
        /** This member is not the leader in the given term. Nothing was appended. */
        NOT_LEADER,
        /** Too many operations are in flight. Nothing was appended. */
        OVERLOADED,
        /** Leadership was lost while the entry was in flight. It may still be applied later. */
        LEADERSHIP_LOST,
        /** This member has been closed or has failed. */
        STOPPED
    }
}
