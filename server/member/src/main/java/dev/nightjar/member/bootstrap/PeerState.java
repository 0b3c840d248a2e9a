/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.member.bootstrap;

import dev.nightjar.config.ServerUrl;
import dev.nightjar.node.RaftIndex;
import dev.nightjar.node.datadir.Volume;
import java.util.List;

/** What a probe has found at a peer URL. */
sealed interface PeerState {

    /** Continues a sentence that starts with the member's name. */
    String describe();

    /**
     * A member with an empty data directory.
     *
     * @param otherData a directory on its volume with the data of another deployment, or an empty text
     * @param removedData a directory with the member's own data from before its removal, or an empty text
     */
    record Empty(String fingerprint, String nonce, String otherData, String removedData) implements PeerState {
        @Override
        public String describe() {
            return "is empty";
        }
    }

    /** A member that was admitted to a cluster, and has received nothing from it. */
    record Joining() implements PeerState {
        @Override
        public String describe() {
            return "has joined a cluster but received no data; restart it if that cluster is lost";
        }
    }

    record Quorum(
            MembersClient.Cluster cluster,
            List<ServerUrl> leaderUrls,
            Volume.Position applied,
            boolean hasRemovedSender)
            implements PeerState {
        @Override
        public String describe() {
            return "has a quorum";
        }
    }

    /** @param applied zeros if the member runs a release before 0.5.0 */
    record NoQuorum(MembersClient.Cluster cluster, Volume.Position applied, boolean hasRemovedSender)
            implements PeerState {
        @Override
        public String describe() {
            return "has data but no quorum"
                    + (applied.index() == 0
                            ? ""
                            : " (revision " + applied.revision() + ", Raft index "
                                    + RaftIndex.reported(applied.index(), applied.revision()) + ")");
        }
    }

    /** Something has responded, but not as a member of a cluster that this member could belong to. */
    record Other(String describe) implements PeerState {}

    record Silent(String describe) implements PeerState {
        static final Silent TIMEOUT = new Silent("does not respond");
    }
}
