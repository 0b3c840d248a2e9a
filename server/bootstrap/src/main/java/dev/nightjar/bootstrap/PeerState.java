/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.config.ServerUrl;
import dev.nightjar.state.cluster.History;
import dev.nightjar.state.cluster.RaftIndex;
import java.util.List;

/** What a probe has found at a peer URL. */
public sealed interface PeerState {

    /** Continues a sentence that starts with the member's name. */
    String describe();

    /**
     * A member with an empty data directory.
     *
     * @param otherData a directory on its volume with the data of another deployment, or an empty text
     * @param removedData a directory into which the member has moved its own data, or an empty text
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

    /** A member that has applied entries. */
    sealed interface Running extends PeerState {
        MembersClient.Cluster cluster();

        History history();

        /** Returns whether its cluster has removed the sender of the probe, as opposed to never having known it. */
        boolean hasRemovedSender();
    }

    record Quorum(MembersClient.Cluster cluster, List<ServerUrl> leaderUrls, History history, boolean hasRemovedSender)
            implements Running {
        @Override
        public String describe() {
            return "has a quorum";
        }
    }

    record NoQuorum(MembersClient.Cluster cluster, History history, boolean hasRemovedSender) implements Running {
        @Override
        public String describe() {
            return "has data but no quorum (revision " + history.revision() + ", Raft index "
                    + RaftIndex.reported(history.index(), history.revision()) + ")";
        }
    }

    /** Something has responded, but not as a member of a cluster that this member could belong to. */
    record Other(String describe) implements PeerState {}

    record Silent(String describe) implements PeerState {
        static final Silent TIMEOUT = new Silent("does not respond");
    }
}
