/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.member.bootstrap;

import dev.nightjar.config.ServerUrl;
import dev.nightjar.node.datadir.Identity;
import dev.nightjar.node.datadir.Volume;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What a starting member knows. Immutable.
 *
 * @param peers the results of the last probes
 * @param callers the peer URLs of the members that have recently dialed this one
 * @param hasListened whether this member has listened for long enough to have heard from every running peer
 * @param archive null until it has been read
 */
record Evidence(
        Data data,
        Map<ServerUrl, PeerState> peers,
        Set<ServerUrl> callers,
        boolean hasListened,
        @Nullable Backup archive) {

    /**
     * What the volume holds.
     *
     * @param identity null if the data directory is empty
     * @param hasState false for a member that was admitted to a cluster, and has received nothing from it
     * @param log null until it has been read
     * @param forceHandled whether an earlier start has handled {@code --force-new-cluster}, and the flag has stayed set
     *     since then
     * @param otherData see {@link PeerState.Empty}
     */
    record Data(
            @Nullable Identity identity,
            boolean hasState,
            @Nullable Log log,
            boolean forceHandled,
            String otherData,
            String removedData) {}

    /** @param currentTerm exceeds the term of the last entry after an election or a recovery */
    record Log(Volume.Position end, long currentTerm) {}

    /**
     * What the archive holds.
     *
     * @param error why it cannot be read, or an empty text
     * @param exists whether the directory or the bucket exists
     */
    record Backup(String error, boolean exists, List<History> histories) {}

    /**
     * One branch of the archive.
     *
     * @param epochs the names of the epochs that have led to it, the newest last
     * @param end its last upload; the term is 0 if it is unknown
     * @param description the revision and time of that upload
     * @param isCurrent false if it was abandoned, or another branch supersedes it
     * @param voters the peer URLs of each voter of its cluster
     */
    record History(
            List<String> epochs,
            Volume.Position end,
            String description,
            boolean isCurrent,
            List<List<ServerUrl>> voters) {

        /**
         * Returns the value of {@code --backup-restore-history} that selects this branch until another upload extends
         * the branch.
         */
        String name() {
            return epochs.getLast() + "/" + end.index();
        }
    }
}
