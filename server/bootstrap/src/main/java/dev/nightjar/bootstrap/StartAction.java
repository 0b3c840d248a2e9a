/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.backup.ArchiveHistories.Copy;
import dev.nightjar.config.ServerUrl;
import java.util.List;
import java.util.Set;

/** How a member starts, or what {@link StartPolicy} needs to know before it can decide. */
sealed interface StartAction {

    /** Probes these URLs, and replaces the earlier results. */
    record Probe(Set<ServerUrl> urls) implements StartAction {}

    record ReadLog() implements StartAction {}

    /** Reads the archive. This can take a long time, so earlier probe results are discarded. */
    record ReadArchive() implements StartAction {}

    /** Tries again later with new evidence. */
    record Wait(String reason) implements StartAction {}

    /** Exits, because the member cannot start until its flags or files are changed. */
    record Refuse(String reason) implements StartAction {}

    /** Moves the data of a removed or outdated member aside, and then decides again. */
    record MoveAside() implements StartAction {}

    /** Deletes the files of a member that has no state, and then decides again. */
    record Discard() implements StartAction {}

    /**
     * Starts on the data directory, or as etcd would if that is empty.
     *
     * @param warning why {@code --force-new-cluster} has no effect, or an empty text
     */
    record Start(String warning) implements StartAction {}

    /**
     * @param abandoned the branches of the archive whose changes are lost
     * @param knownRevision the highest revision of a copy whose changes are lost, or 0
     * @param losesChanges whether another copy is known or feared to have changes that this member lacks
     */
    record Force(List<Copy> abandoned, long knownRevision, boolean losesChanges) implements StartAction {}

    record Join(PeerState.Quorum quorum) implements StartAction {}

    record Restore(Copy history) implements StartAction {}

    /** Forms a new, empty cluster. */
    record Form() implements StartAction {}
}
