/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.core.storage.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the consensus log in a directory outside the member's own, whose {@code wal} is then a link: whatever looks at
 * the files of a member finds the log without being told. Stateless; used by the thread that starts the server.
 */
final class LogLink {
    private LogLink() {}

    /**
     * Makes the link, or looks whether it is the one that is there.
     *
     * @param wal where the member's log is if nothing is said
     * @param elsewhere where it is to be
     */
    static void ensure(Path wal, Path elsewhere) throws IOException, UnusableFilesException {
        Path target = elsewhere.toAbsolutePath().normalize();
        if (Files.isSymbolicLink(wal) && Files.readSymbolicLink(wal).equals(target)) {
            return; // what is missing behind it is told by those who open the log
        }
        if (Files.exists(wal, LinkOption.NOFOLLOW_LINKS)) {
            throw new UnusableFilesException("the log of this member is in "
                    + (Files.isSymbolicLink(wal) ? Files.readSymbolicLink(wal) : wal) + ", not in " + target);
        }
        OwnerOnlyFiles.createDirectories(target);
        Set<String> names = DataDirectory.names(target);
        names.remove(DataDirectory.FILE_SYSTEMS_OWN);
        if (!names.isEmpty()) {
            throw new UnusableFilesException(
                    "the directory " + target + " cannot take the log of a new member: it is not empty");
        }
        sync(target.getParent());
        Files.createSymbolicLink(wal, target);
        sync(wal.getParent()); // else a power cut could take the way to what is acknowledged
    }

    private static void sync(@Nullable Path directory) throws IOException {
        if (directory != null) {
            try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
                channel.force(true);
            }
        }
    }
}
