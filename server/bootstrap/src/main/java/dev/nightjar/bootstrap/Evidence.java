/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.backup.ArchiveHistories;
import dev.nightjar.backup.ArchiveHistories.Copy;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.Outdated;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.state.cluster.History;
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
     * @param history null until it has been read
     * @param outdated what an earlier start has found, if it still applies
     * @param forceHandled whether an earlier start has handled {@code --force-new-cluster}, and the flag has stayed set
     *     since then
     * @param setAsideHandled likewise for the value of {@code --set-aside}
     * @param otherData see {@link PeerState.Empty}
     */
    record Data(
            @Nullable Identity identity,
            boolean hasState,
            @Nullable History history,
            @Nullable Outdated outdated,
            boolean forceHandled,
            boolean setAsideHandled,
            String otherData,
            String removedData) {

        Data withHistory(History read) {
            return new Data(identity, hasState, read, outdated, forceHandled, setAsideHandled, otherData, removedData);
        }
    }

    /**
     * What the archive holds.
     *
     * @param error why it cannot be read, or an empty text
     * @param exists whether the directory or the bucket exists
     * @param current the branches that were not abandoned, and that no other branch supersedes
     * @param voters the peer URLs of each voter of a branch's cluster
     */
    record Backup(
            String error,
            boolean exists,
            ArchiveHistories histories,
            List<Copy> current,
            Map<Copy, List<List<ServerUrl>>> voters) {

        static Backup unreadable(String error, boolean exists) {
            return new Backup(error, exists, ArchiveHistories.NONE, List.of(), Map.of());
        }
    }
}
