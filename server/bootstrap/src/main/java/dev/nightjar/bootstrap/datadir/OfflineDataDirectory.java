/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.bootstrap.datadir.FileOwnership.OwnerFile;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.fs.LockFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Read-only access to the data directory of a stopped member, for offline tools. The directory is locked so that no
 * server can start on it meanwhile. Not thread-safe.
 */
public final class OfflineDataDirectory implements AutoCloseable {

    private final Path root;
    private final @Nullable Path logDirectory;
    private final Identity identity;
    private final @Nullable LockFile lockFile;

    private OfflineDataDirectory(
            Path root, @Nullable Path logDirectory, Identity identity, @Nullable LockFile lockFile) {
        this.logDirectory = logDirectory;
        this.root = root;
        this.identity = identity;
        this.lockFile = lockFile;
    }

    /**
     * Opens and locks a data directory. A copy that lacks the lock file is not locked.
     *
     * @param logDirectory {@code --wal-dir}, or null to locate the log automatically
     * @throws UnusableFilesException if the directory is uninitialized or in use, or the log belongs to another member
     */
    public static OfflineDataDirectory open(Path dataDir, @Nullable Path logDirectory) throws UnusableFilesException {
        try {
            if (!Files.isDirectory(dataDir)) {
                throw new UnusableFilesException("there is no data directory " + dataDir);
            }
            if (!Identity.existsIn(dataDir)) {
                DataDirectory.requireNoData(dataDir, logDirectory);
                throw new UnusableFilesException("no server has ever written to the data directory " + dataDir);
            }
            EtcdData.requireNotMixed(dataDir);
            Path root = DataDirectory.findRoot(dataDir);
            if (logDirectory != null) {
                requireSameOwner(root, logDirectory);
            }
            return new OfflineDataDirectory(root, logDirectory, DataDirectory.readFormat(root), lock(root));
        } catch (IOException e) {
            throw new UnusableFilesException(
                    "cannot read the data directory " + dataDir + ": " + FileErrors.describe(e), e);
        }
    }

    private static void requireSameOwner(Path root, Path logDirectory) throws IOException, UnusableFilesException {
        OwnerFile owner = OwnerFile.read(root);
        OwnerFile logOwner = OwnerFile.read(logDirectory);
        if (owner != null && logOwner != null && !logOwner.isSameOwner(owner)) {
            throw new UnusableFilesException(
                    logDirectory + " belongs to " + logOwner.describe() + ", not to " + owner.describe());
        }
    }

    /** Takes a shared lock, which excludes a server, admits other readers and needs no write permission. */
    private static @Nullable LockFile lock(Path root) throws IOException, UnusableFilesException {
        Path path = root.resolve(DataDirectory.LOCK);
        if (!Files.exists(path)) {
            return null;
        }
        try {
            return LockFile.shared(path);
        } catch (LockFile.HeldException _) {
            throw new UnusableFilesException(
                    "the data directory " + root + " is used by another process: stop the server first");
        }
    }

    public Identity identity() {
        return identity;
    }

    public Path store() {
        return root.resolve(DataDirectory.STORE);
    }

    /**
     * Returns the directory of the Raft log: the given one, else the default if it holds a log, else the last one used.
     */
    public Path wal() throws IOException {
        if (logDirectory != null) {
            return logDirectory;
        }
        Path wal = root.resolve(DataDirectory.WAL);
        OwnerFile owner = OwnerFile.read(root);
        if (owner == null || FileOwnership.hasLog(wal)) {
            return wal;
        }
        Path previous = Path.of(owner.location());
        OwnerFile logOwner = OwnerFile.read(previous);
        boolean external = logOwner != null && logOwner.isSameOwner(owner) && !isDefault(previous, logOwner);
        return external ? previous : wal;
    }

    /** Returns whether a log is inside its own data directory. This directory is then a copy that lacks a log. */
    private static boolean isDefault(Path wal, OwnerFile logOwner) {
        return wal.equals(Path.of(logOwner.location(), DataDirectory.WAL));
    }

    public Path snapshots() {
        return root.resolve(DataDirectory.SNAP);
    }

    /** Returns the total size of the Raft log's files. */
    public long walBytes() throws IOException {
        Path wal = wal();
        long bytes = 0;
        for (String name : DirectoryKind.LOG.ownNames(wal)) {
            bytes += Files.size(wal.resolve(name));
        }
        return bytes;
    }

    /** Unlocks the directory. */
    @Override
    public void close() throws IOException {
        if (lockFile != null) {
            lockFile.close();
        }
    }
}
