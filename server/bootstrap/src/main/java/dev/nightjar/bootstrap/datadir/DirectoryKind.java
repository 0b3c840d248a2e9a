/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.bootstrap.datadir.FileOwnership.OwnerFile;
import dev.nightjar.bootstrap.handshake.PeerIdentities;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.consensus.log.RaftLog;
import dev.nightjar.consensus.log.StateFile;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * The directories of a member, each with the names that Nightjar creates in it. Anything else on a volume belongs to
 * somebody else: it is reported, but never read, changed or deleted.
 */
enum DirectoryKind {
    DATA,
    LOG,
    STORE,
    SNAPSHOTS;

    private static final Set<String> DATA_NAMES = Set.of(
            DataDirectory.WAL,
            DataDirectory.STORE,
            DataDirectory.SNAP,
            DataDirectory.RESERVE,
            DataDirectory.STANDBY,
            DataDirectory.BOOTSTRAP_MARKER,
            DataDirectory.RESTORE_MARKER,
            EtcdImport.MARKER);

    boolean owns(String name) {
        if (name.equals(DataDirectory.LOCK) || StateFile.isOwnName(name, OwnerFile.NAME)) {
            return true;
        }
        return switch (this) {
            case DATA ->
                DATA_NAMES.contains(name)
                        || StateFile.isOwnName(name, DataDirectory.FORMAT_FILE)
                        || StateFile.isOwnName(name, Outdated.NAME)
                        || StateFile.isOwnName(name, PeerIdentities.NAME);
            case LOG -> RaftLog.isOwnName(name);
            case STORE -> SegmentLog.isOwnName(name);
            case SNAPSHOTS -> RaftFiles.isOwnSnapshotName(name);
        };
    }

    /** Returns the sorted names of Nightjar's entries in a directory, which need not exist. */
    List<String> ownNames(Path directory) throws IOException {
        List<String> names = list(directory);
        names.removeIf(name -> !owns(name));
        return names;
    }

    /** Returns the sorted names of all other entries. */
    List<String> foreignNames(Path directory) throws IOException {
        List<String> names = list(directory);
        names.removeIf(this::owns);
        return names;
    }

    /** Like {@link #ownNames}, without the lock and owner files that precede any content. */
    List<String> contentNames(Path directory) throws IOException {
        List<String> names = ownNames(directory);
        names.removeIf(name -> name.equals(DataDirectory.LOCK) || StateFile.isOwnName(name, OwnerFile.NAME));
        return names;
    }

    private static List<String> list(Path directory) throws IOException {
        return new ArrayList<>(Files.isDirectory(directory) ? FileSystem.real().list(directory) : List.of());
    }
}
