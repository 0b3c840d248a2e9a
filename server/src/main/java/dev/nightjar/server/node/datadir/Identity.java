/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import dev.nightjar.consensus.MemberId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.stream.Stream;

/**
 * Who a member is, fixed when its data directory was made.
 *
 * @param clusterId the cluster's id
 * @param memberId the member's id
 */
public record Identity(long clusterId, MemberId memberId) {
    /** Whether a data directory has one: if not, it is no member's yet. */
    public static boolean isIn(Path directory) {
        return Files.exists(directory.resolve(DataDirectory.FORMAT_FILE));
    }

    /** Whether the member has taken or got a snapshot, which always says who the members of the cluster are. */
    public static boolean hasSnapshot(Path directory) throws UnusableFilesException {
        try (Stream<Path> files = Files.list(directory.resolve(DataDirectory.SNAP))) {
            return files.anyMatch(file -> file.getFileName().toString().startsWith("snapshot_"));
        } catch (NoSuchFileException e) {
            return false;
        } catch (IOException e) {
            throw new UnusableFilesException("cannot use the data directory " + directory + ": " + e, e);
        }
    }

    /** Reads that of a data directory. */
    public static Identity read(Path directory) throws UnusableFilesException {
        try {
            return DataDirectory.readFormat(directory);
        } catch (IOException e) {
            throw new UnusableFilesException("cannot use the data directory " + directory + ": " + e, e);
        }
    }
}
