/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.server.node.datadir.Identity;

/** This member's role in the Raft group. Thread-safe. */
public interface RaftStatus {
    Identity identity();

    ConsensusStatus status();

    /** Returns whether a leader is known and this member is not stalled behind it. */
    boolean hasLeader();

    /** Returns whether this member does not vote, which includes a read replica. */
    boolean isLearner();

    /** Returns whether this member is a learner as in etcd, which rejects most requests, and not a read replica. */
    boolean isOrdinaryLearner();
}
