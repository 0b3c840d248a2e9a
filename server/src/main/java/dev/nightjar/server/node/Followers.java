/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.cluster.MemberRegistry;
import dev.nightjar.server.peer.PeerNetwork;

/** How far the others have got with the log, as the leader knows. Any thread. */
record Followers(Consensus consensus, MemberRegistry registry, PeerNetwork network) {

    /**
     * Whether another snapshot would cut the log where a member that can be reached still needs it; false if this one does
     * not lead. The log is cut behind the snapshot before, and a member is sent entries only if its last one is still there.
     */
    boolean needLog() {
        ConsensusStatus status = consensus.status();
        return status.leading()
                && status.snapshotIndex() > 0
                && registry.all().stream() // unlike the Raft configuration, it includes a voter that is catching up
                        .map(member -> new MemberId(member.getID()))
                        .filter(member -> !member.equals(status.leader()) && network.connectedSinceNanos(member) != 0)
                        .anyMatch(member -> consensus.membership().logEnd(member) <= status.snapshotIndex());
    }
}
