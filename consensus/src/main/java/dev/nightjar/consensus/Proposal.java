/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

/** What a proposer attaches to an entry and gets back when the entry is applied. */
public interface Proposal {

    /**
     * The entry was not accepted, or its fate is unknown. Called at most once, on any thread, also before {@link
     * Consensus#propose} has returned.
     */
    void failed(ProposalFailure failure);

    /** Urgent proposals count against a limit of their own, so that other proposals cannot cause their rejection. */
    default boolean isUrgent() {
        return false;
    }

    /** Why a proposal did not come back through {@link StateMachine#apply}. */
    public enum ProposalFailure {
        /** This member does not lead, or not in that term; nothing was written. */
        NOT_LEADER,
        /** The engine's queue is full; nothing was written. */
        OVERLOADED,
        /** Leadership went while the entry was under way; it may or may not be applied later. */
        LEADERSHIP_LOST,
        /** The engine has stopped or failed. */
        STOPPED
    }
}
