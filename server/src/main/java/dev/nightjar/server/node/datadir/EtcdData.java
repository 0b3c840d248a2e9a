/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import dev.nightjar.common.fs.FileErrors;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Detects the data of an etcd server where a new member is about to be created. Starting empty next to it would look to
 * clients as if all keys had been lost. Directories that etcd has not written data to are not rejected.
 */
public final class EtcdData {
    private static final String WAL_GLOB = "????????????????-????????????????.wal";

    /** The suggested directory for migrated data. It is inside etcd's, which is often the root of the only volume. */
    private static final String MIGRATED = "nightjar";

    private EtcdData() {}

    /**
     * Rejects a data directory or {@code --wal-dir} that holds etcd's data.
     *
     * @param logDirectory {@code --wal-dir}, or null for the default
     * @param memberFlags the flags that {@code snapshot restore} needs to recreate this member, as {@code --name=value}
     * @throws UnusableFilesException with the command that migrates the data
     */
    public static void requireAbsent(Path root, @Nullable Path logDirectory, List<String> memberFlags)
            throws UnusableFilesException {
        try {
            Path database = findDatabase(root);
            if (database != null) {
                throw migrationNeeded(root, database, logDirectory, memberFlags);
            }
            Path log = logDirectory != null && isLog(logDirectory) ? logDirectory : findLog(root);
            if (log != null) {
                throw new UnusableFilesException(
                        "the directory " + log + " belongs to an etcd server: it holds etcd's WAL, but " + root
                                + " has no member/snap/db. To migrate the data, save a snapshot from etcd and run nightjar snapshot restore. To start without it, move the WAL away");
            }
        } catch (IOException e) {
            throw new UnusableFilesException(
                    "cannot use the data directory " + root + ", which cannot be checked for etcd's data: "
                            + FileErrors.describe(e) + ". Make that path readable, or move it away",
                    e);
        }
    }

    static boolean existsIn(Path root) throws IOException {
        return findDatabase(root) != null || findLog(root) != null;
    }

    /** The root itself is included for a {@code --data-dir} that points to etcd's member directory. */
    private static List<Path> memberDirectories(Path root) {
        return List.of(root.resolve("member"), root);
    }

    private static @Nullable Path findDatabase(Path root) throws IOException {
        for (Path member : memberDirectories(root)) {
            Path snap = member.resolve("snap");
            for (Path directory : List.of(member, snap)) {
                if (Files.isDirectory(directory) && !Files.isExecutable(directory)) {
                    throw new AccessDeniedException(directory.toString());
                }
            }
            Path database = snap.resolve("db");
            if (Files.isRegularFile(database) && Files.size(database) > 0) {
                return database;
            }
        }
        return null;
    }

    private static @Nullable Path findLog(Path root) throws IOException {
        for (Path member : memberDirectories(root)) {
            if (isLog(member.resolve("wal"))) {
                return member.resolve("wal");
            }
        }
        return null;
    }

    private static boolean isLog(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return false;
        }
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, WAL_GLOB)) {
            return files.iterator().hasNext();
        }
    }

    private static UnusableFilesException migrationNeeded(
            Path root, Path database, @Nullable Path logDirectory, List<String> memberFlags) {
        String dataDirFlag = "--data-dir=" + root.toAbsolutePath().resolve(MIGRATED);
        List<String> arguments =
                new ArrayList<>(List.of(database.toAbsolutePath().toString(), "--skip-hash-check", dataDirFlag));
        if (logDirectory != null) {
            arguments.add("--wal-dir=" + logDirectory.toAbsolutePath());
        }
        arguments.addAll(memberFlags);
        return new UnusableFilesException("the data directory " + root + " belongs to an etcd server. To migrate its"
                + " data, stop etcd, run the following command, and start Nightjar with " + quote(dataDirFlag)
                + " (in a cluster, restore every member from a copy of the same file): nightjar snapshot restore "
                + arguments.stream().map(EtcdData::quote).collect(Collectors.joining(" ")));
    }

    /** Quotes an argument for a POSIX shell if necessary. */
    private static String quote(String argument) {
        return argument.matches("[\\w@%+=:,./-]+") ? argument : "'" + argument.replace("'", "'\\''") + "'";
    }
}
