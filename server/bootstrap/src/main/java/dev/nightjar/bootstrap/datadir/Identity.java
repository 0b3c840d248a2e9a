/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.RaftFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The IDs of a member and its cluster, fixed when its data directory is initialized. */
public record Identity(long clusterId, MemberId memberId) {
    /** Returns whether the data directory has been initialized. */
    public static boolean existsIn(Path directory) {
        return Files.exists(DataDirectory.findRoot(directory).resolve(DataDirectory.FORMAT_FILE));
    }

    /** Returns whether the data directory has a Raft snapshot, and hence a record of the cluster's members. */
    public static boolean hasSnapshot(Path directory) throws UnusableFilesException {
        try {
            return !RaftFiles.listSnapshots(DataDirectory.findRoot(directory).resolve(DataDirectory.SNAP))
                    .isEmpty();
        } catch (IOException e) {
            throw UnusableFilesException.of(directory, e);
        }
    }

    /** Reads the identity of an initialized data directory. */
    public static Identity read(Path directory) throws UnusableFilesException {
        try {
            return DataDirectory.readFormat(DataDirectory.findRoot(directory));
        } catch (IOException e) {
            throw UnusableFilesException.of(directory, e);
        }
    }
}
