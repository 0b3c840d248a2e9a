/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import dev.nightjar.common.fs.FileSystem;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves the files of Nightjar 0.1.0, which are directly in the data directory, into {@code member}.
 *
 * <p>{@code format} moves last, so an interrupted upgrade continues at the next start. {@code snap} moves first, because
 * 0.1.0 refuses to start without it.
 */
final class LayoutUpgrade {
    private static final Logger LOG = LoggerFactory.getLogger(LayoutUpgrade.class);

    private LayoutUpgrade() {}

    static boolean isNeeded(Path dataDir) {
        return Files.isRegularFile(dataDir.resolve(DataDirectory.FORMAT_FILE));
    }

    /** Returns the names of the files that show a member in the old layout, in the order in which they move. */
    static List<String> oldStateFiles(Path dataDir) {
        return Stream.of(PeerIdentities.NAME, Ownership.OwnerFile.NAME, DataDirectory.FORMAT_FILE)
                .filter(name -> Files.isRegularFile(dataDir.resolve(name)))
                .toList();
    }

    static void runIfNeeded(Path dataDir, @Nullable Path logDirectory) throws IOException, UnusableFilesException {
        if (!isNeeded(dataDir)) {
            return;
        }
        Path root = dataDir.resolve(DataDirectory.MEMBER);
        var _ = DataDirectory.readFormat(dataDir);
        if (Files.isDirectory(EtcdData.database(dataDir)) && !Files.exists(root)) {
            throw EtcdData.memberDirectoryAsDataDir(dataDir);
        }
        if (Files.exists(root.resolve(DataDirectory.FORMAT_FILE))) {
            throw EtcdData.twoMembers(dataDir);
        }
        try (DirectoryLock _ = DataDirectory.lock(dataDir)) {
            // The reserve is created again at startup. Until then, its space lets the upgrade succeed on a full disk.
            Files.deleteIfExists(dataDir.resolve(DataDirectory.RESERVE));
            Files.deleteIfExists(dataDir.resolve(DataDirectory.BOOTSTRAP_MARKER));
            DataDirectory.create(dataDir);
            for (String name : List.of(DataDirectory.SNAP, DataDirectory.STORE, DataDirectory.WAL)) {
                if (logDirectory == null || !name.equals(DataDirectory.WAL)) {
                    moveDirectory(
                            dataDir.toRealPath().resolve(name),
                            root.toRealPath().resolve(name));
                }
            }
            Placeholders.write(root, DataDirectory.findWal(root, logDirectory));
            for (String name : oldStateFiles(dataDir)) {
                DurableFiles.move(dataDir.resolve(name), root.resolve(name));
                FileSystem.real().syncDirectory(root);
                FileSystem.real().syncDirectory(dataDir);
            }
        }
        Files.deleteIfExists(dataDir.resolve(DataDirectory.LOCK));
        LOG.atInfo().addKeyValue("path", root).log("moved the files of version 0.1.0 into the member directory");
    }

    /** Links to a directory that cannot be moved: a mount point, or a link whose target may be relative. */
    private static void moveDirectory(Path source, Path target) throws IOException {
        if (!Files.exists(source, LinkOption.NOFOLLOW_LINKS)
                || (Files.exists(target) && Files.isSameFile(source, target))) {
            return;
        }
        Files.deleteIfExists(target); // fails unless it is empty
        if (!Files.isSymbolicLink(source)) {
            try {
                Files.move(source, target, StandardCopyOption.ATOMIC_MOVE);
                return;
            } catch (FileSystemException e) {
                LOG.atWarn().addKeyValue("error", e.getMessage()).log("cannot move a directory; linking to it instead");
            }
        }
        Files.createSymbolicLink(target, target.resolveSibling("").relativize(source));
    }
}
