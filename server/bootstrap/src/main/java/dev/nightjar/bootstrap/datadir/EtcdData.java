/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.fs.FileSystem;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Finds etcd's files in a data directory. Ignoring them would look to clients as if all keys had been lost, or as if a
 * restore had not happened. Directories that etcd has not written data to do not count.
 */
final class EtcdData {
    static final String DATABASE = "db";

    private static final String NUMBERED = "\\p{XDigit}{16}-\\p{XDigit}{16}";

    private EtcdData() {}

    static Path database(Path root) {
        return root.resolve(DataDirectory.SNAP).resolve(DATABASE);
    }

    static boolean hasDatabase(Path root) throws IOException {
        for (Path directory : List.of(root, root.resolve(DataDirectory.SNAP))) {
            if (Files.isDirectory(directory) && !Files.isExecutable(directory)) {
                throw new AccessDeniedException(directory.toString());
            }
        }
        return Files.isRegularFile(database(root)) && Files.size(database(root)) > 0;
    }

    /** Returns the WAL files in a directory, oldest first. */
    static List<Path> walFiles(Path directory) throws IOException {
        return list(directory, NUMBERED + "\\.wal");
    }

    /** Returns the preallocated files that a killed etcd leaves behind. They hold no entries. */
    static List<Path> spareWalFiles(Path directory) throws IOException {
        return list(directory, "[01]\\.tmp");
    }

    /** Returns the Raft snapshots, oldest first. */
    static List<Path> snapshots(Path root) throws IOException {
        return list(root.resolve(DataDirectory.SNAP), NUMBERED + "\\.snap");
    }

    private static List<Path> list(Path directory, String pattern) throws IOException {
        List<String> names = Files.isDirectory(directory) ? FileSystem.real().list(directory) : List.of();
        return names.stream()
                .filter(name -> name.matches(pattern))
                .map(directory::resolve)
                .toList();
    }

    /** Returns the files of a member directory that show data, including those copied into the placeholder. */
    private static List<Path> find(Path root) throws IOException {
        List<Path> files = new ArrayList<>(hasDatabase(root) ? List.of(database(root)) : List.of());
        files.addAll(list(database(root), "(?!\\.|" + Pattern.quote(Placeholders.README) + ").*"));
        files.addAll(walFiles(root.resolve(DataDirectory.WAL)));
        return files;
    }

    static boolean existsIn(Path dataDir) throws IOException {
        return hasDatabase(dataDir)
                || !find(dataDir.resolve(DataDirectory.MEMBER)).isEmpty();
    }

    /** Rejects etcd's data in a data directory without a member, or in its {@code --wal-dir}. */
    static void requireAbsent(Path dataDir, @Nullable Path logDirectory) throws IOException, UnusableFilesException {
        Path root = dataDir.resolve(DataDirectory.MEMBER);
        if (hasDatabase(dataDir)) {
            throw memberDirectoryAsDataDir(dataDir);
        }
        if (hasDatabase(root)) {
            throw new UnusableFilesException(
                    "the data directory " + dataDir + " belongs to an etcd server. Start the server to import it");
        }
        List<Path> files = find(root);
        if (logDirectory != null) {
            files.addAll(walFiles(logDirectory));
        }
        if (!files.isEmpty()) {
            throw new UnusableFilesException(
                    "the directory " + files.getFirst().getParent() + " belongs to an etcd server, but " + dataDir
                            + " has no database file member/snap/db. Move the former directory away. Then start empty, or"
                            + " restore a backup with: nightjar snapshot restore backup.db "
                            + quote("--data-dir=" + dataDir.toAbsolutePath()));
        }
    }

    /**
     * Rejects a member next to etcd's data, as only the operator knows which of the two is current, and a member that is
     * not in the subdirectory {@code member}.
     */
    static void requireNotMixed(Path dataDir) throws IOException, UnusableFilesException {
        Path root = dataDir.resolve(DataDirectory.MEMBER);
        if (!DataDirectory.findRoot(dataDir).equals(root)) {
            throw memberDirectoryAsDataDir(dataDir);
        }
        List<Path> files = find(root);
        if (files.isEmpty()) {
            return;
        }
        if (Files.exists(root.resolve(EtcdImport.MARKER))) {
            throw new UnusableFilesException(
                    "the import of etcd's data in " + dataDir + " is unfinished. Start the server to finish it");
        }
        throw new UnusableFilesException("the data directory " + dataDir + " holds data of both Nightjar and etcd."
                + " To restore a backup, replace the whole directory " + root + " with the restored one."
                + " To keep Nightjar's data, move these files away: "
                + DataDirectory.abbreviate(files.stream().map(Path::toString).toList()));
    }

    private static UnusableFilesException memberDirectoryAsDataDir(Path dataDir) {
        return new UnusableFilesException(
                dataDir + " is not a data directory, but the subdirectory 'member' of one. Make sure that it is named"
                        + " 'member', and set --data-dir to its parent");
    }

    /** Quotes an argument for a POSIX shell if necessary. */
    static String quote(String argument) {
        return argument.matches("[\\w@%+=:,./-]+") ? argument : "'" + argument.replace("'", "'\\''") + "'";
    }
}
