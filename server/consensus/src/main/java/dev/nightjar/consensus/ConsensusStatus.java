/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import org.jspecify.annotations.Nullable;

/**
 * A member's Raft role and log position.
 *
 * @param leader the current leader, or null if none is known
 * @param isLeader whether this member is the leader
 * @param isLearner whether this member is a learner
 * @param committedIndex the highest index known to be committed
 * @param appliedIndex the highest index that the state machine has applied
 * @param snapshotIndex the last index in the latest snapshot, or 0 if there is none
 */
public record ConsensusStatus(
        long term,
        @Nullable MemberId leader,
        boolean isLeader,
        boolean isLearner,
        long committedIndex,
        long appliedIndex,
        long snapshotIndex) {}
