/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.replication.Watchdog.StorageFault;
import dev.nightjar.replication.admission.StateLimit;
import dev.nightjar.replication.membership.MemberLifecycle;
import dev.nightjar.state.cluster.AlarmRegistry;
import dev.nightjar.state.cluster.MemberRegistry;
import org.jspecify.annotations.Nullable;

/** This member's role in the Raft group, and whether it can fill that role. Thread-safe. */
public final class RaftStatus {
    private static final StorageFault OUT_OF_MEMORY =
            new StorageFault("the data exceeds this member's memory limit", false);

    private final Identity identity;
    private final Consensus consensus;
    private final MemberRegistry members;
    private final AlarmRegistry alarms;
    private final MemberLifecycle lifecycle;
    private final NodeEvents events;
    private final Watchdog watchdog;
    private final StateLimit stateLimit;

    RaftStatus(
            Identity identity,
            Consensus consensus,
            MemberRegistry members,
            AlarmRegistry alarms,
            MemberLifecycle lifecycle,
            NodeEvents events,
            Watchdog watchdog,
            StateLimit stateLimit) {
        this.identity = identity;
        this.consensus = consensus;
        this.members = members;
        this.alarms = alarms;
        this.lifecycle = lifecycle;
        this.events = events;
        this.watchdog = watchdog;
        this.stateLimit = stateLimit;
    }

    public Identity identity() {
        return identity;
    }

    public ConsensusStatus status() {
        return consensus.status();
    }

    /** Returns the term of the last leadership change; cheaper than {@link #status}. */
    public long term() {
        return events.term();
    }

    /** Returns the term of the last leadership change if this member became the leader in that change, otherwise 0. */
    public long leaderTerm() {
        long term = events.term();
        return events.isLeader() ? term : 0;
    }

    /** Returns the number of leader changes, including the first election. */
    public long leaderChanges() {
        return events.leaderChanges();
    }

    /** Returns whether a leader is known and this member is not stalled behind it. */
    public boolean hasLeader() {
        return events.leader() != null && !watchdog.isLeftBehind();
    }

    /** Returns whether this member is stalled while a quorum continues without it. */
    public boolean isLeftBehind() {
        return watchdog.isLeftBehind();
    }

    /** Returns whether renewals can reach a leader. A stalled member still relays them to a healthy quorum. */
    public boolean canRenewLeases() {
        return events.leader() != null || watchdog.isLeftBehind();
    }

    /** Returns whether this member does not vote, which includes a read replica. */
    public boolean isLearner() {
        return lifecycle.isLearner();
    }

    public boolean isReadReplica() {
        return members.isReplica(identity.memberId().value());
    }

    /** Returns whether this member is a learner as in etcd, which rejects most requests, and not a read replica. */
    public boolean isOrdinaryLearner() {
        return isLearner() && !isReadReplica();
    }

    /** Returns whether a {@code CORRUPT} alarm names this member, as when its data differs from that of the majority. */
    public boolean isCorrupt() {
        return alarms.isRaised(AlarmType.CORRUPT, identity.memberId().value());
    }

    public StateLimit stateLimit() {
        return stateLimit;
    }

    /** Returns why this member cannot write, or null if it can. */
    public @Nullable StorageFault storageFault() {
        return stateLimit.isOutgrown() ? OUT_OF_MEMORY : watchdog.fault();
    }
}
