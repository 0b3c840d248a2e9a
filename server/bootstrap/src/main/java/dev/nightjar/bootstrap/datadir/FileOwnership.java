/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.bootstrap.handshake.MemberLostException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.log.RaftLog;
import dev.nightjar.consensus.log.StateFile;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.LockFile;
import dev.nightjar.fs.ReadOnlyFileSystem;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Verifies that a log, a store and snapshots belong to a data directory, and locks the log. Each has an
 * {@link OwnerFile}, so the log may be stored anywhere. The data directory's own file is written last: once it exists,
 * a missing log or snapshot directory means data loss. A missing store is rebuilt from those two. Not thread-safe.
 */
final class FileOwnership implements Closeable {

    private final Path root;
    private final Path wal;
    private final OwnerFile owner;
    private final LockFile logLock;

    private FileOwnership(Path root, Path wal, OwnerFile owner, LockFile logLock) {
        this.root = root;
        this.wal = wal;
        this.owner = owner;
        this.logLock = logLock;
    }

    /**
     * Verifies the owners and locks the log. Directories that have not been used yet need no owner file.
     *
     * @param root the {@code member} directory, which the caller has locked
     * @param logDirectory {@code --wal-dir}, or null for the default
     */
    static FileOwnership acquire(Path root, @Nullable Path logDirectory, Identity identity)
            throws IOException, UnusableFilesException {
        Path wal = DataDirectory.findWal(root, logDirectory);
        OwnerFile recorded = OwnerFile.read(root);
        OwnerFile logOwner = OwnerFile.read(wal);
        Path snapshots = root.resolve(DataDirectory.SNAP);
        // The vote is stored with the snapshots, and is first written after the log was created.
        boolean used = !DirectoryKind.SNAPSHOTS.contentNames(snapshots).isEmpty();
        if ((recorded != null && logOwner == null) || (used && !hasLog(wal))) {
            throw missingLog(wal, recorded);
        }
        if (used && recorded == null) {
            throw dataLoss(root.resolve(OwnerFile.NAME) + ", which identifies this member's files, is missing");
        }
        if (recorded != null && OwnerFile.read(snapshots) == null) {
            throw dataLoss(
                    snapshots + ", which holds the Raft vote and snapshots, is missing or belongs to another member");
        }
        OwnerFile known = recorded == null ? logOwner : recorded;
        long incarnation = known == null ? ThreadLocalRandom.current().nextLong() | 1 : known.incarnation();
        OwnerFile owner = new OwnerFile(identity, incarnation, "");
        for (Path directory : List.of(root, wal, root.resolve(DataDirectory.STORE), snapshots)) {
            OwnerFile found = OwnerFile.read(directory);
            if (found != null && !found.isSameOwner(owner)) {
                throw dataLoss(directory + " belongs to " + found.describe() + ", not to " + owner.describe()
                        + ". Put this member's own files back if they still exist");
            }
        }
        if (logDirectory == null && logOwner != null && Files.isSymbolicLink(wal)) {
            rejectCopiedLink(root, wal, logOwner);
        }
        return new FileOwnership(root, wal, owner, lock(wal));
    }

    /** If an operator has linked {@code wal} to another disk, a copy of the data directory shares that log. */
    private static void rejectCopiedLink(Path root, Path link, OwnerFile logOwner)
            throws IOException, UnusableFilesException {
        Path original = Path.of(logOwner.location());
        OwnerFile originalOwner = OwnerFile.read(original);
        if (originalOwner != null && originalOwner.isSameOwner(logOwner) && !Files.isSameFile(original, root)) {
            throw new UnusableFilesException(link + " is a link to the log of the data directory " + original
                    + ". To start a copy, copy " + link.toRealPath() + " too and name that copy with --wal-dir");
        }
    }

    private static LockFile lock(Path wal) throws IOException, UnusableFilesException {
        FileSystem.real().createDirectoriesDurably(wal);
        return DataDirectory.lock(wal, "log", ". Each server needs a --wal-dir of its own");
    }

    private static UnusableFilesException missingLog(Path wal, @Nullable OwnerFile recorded) {
        String previous = recorded == null ? "" : " It was last in " + recorded.location() + ".";
        return dataLoss(
                "the Raft log in " + wal + " is missing." + previous + " If the log is stored elsewhere, name its"
                        + " directory with --wal-dir; a copy of a data directory needs its own copy of the log");
    }

    private static UnusableFilesException dataLoss(String reason) {
        return new UnusableFilesException(MemberLostException.withRemedy(reason));
    }

    /** Rejects a {@code --wal-dir} that a new member cannot use. */
    static void requireUnused(Path root, @Nullable Path logDirectory) throws IOException, UnusableFilesException {
        if (logDirectory == null) {
            return;
        }
        if (Files.exists(logDirectory)
                && (Files.isSameFile(root, logDirectory) || Files.isSameFile(root.resolveSibling(""), logDirectory))) {
            throw new UnusableFilesException("--wal-dir must not be the data directory itself");
        }
        if (Identity.existsIn(logDirectory)) {
            throw new UnusableFilesException("--wal-dir must not be the data directory of another member");
        }
        List<String> content = DirectoryKind.LOG.contentNames(logDirectory);
        if (!content.isEmpty()) {
            String reason =
                    "the directory " + logDirectory + " cannot be used for the log of a new member: it is not empty ("
                            + DataDirectory.abbreviate(content) + ")";
            throw hasLog(logDirectory)
                    ? dataLoss(reason + ". It holds a Raft log that does not belong to " + root)
                    : new UnusableFilesException(reason);
        }
    }

    /** Returns whether a directory holds a log, complete or not. */
    static boolean hasLog(Path wal) throws IOException {
        return RaftLog.containsLog(DirectoryKind.LOG.ownNames(wal));
    }

    /** Writes the owner files that are missing or outdated. Call it after all checks, before the log is changed. */
    void writeOwnerFiles(FileSystem disk) throws IOException {
        owner.withLocation(root).write(disk, wal);
        owner.write(disk, root.resolve(DataDirectory.STORE));
        owner.write(disk, root.resolve(DataDirectory.SNAP));
        owner.withLocation(wal).write(disk, root);
    }

    Path wal() {
        return wal;
    }

    /** Returns the {@linkplain OwnerFile incarnation} of the data directory; never 0. */
    long incarnation() {
        return owner.incarnation();
    }

    /** Unlocks the log. */
    @Override
    public void close() throws IOException {
        logLock.close();
    }

    /**
     * The {@code owner} file in a data directory and in its log, store and snapshot directories.
     *
     * @param incarnation a random number chosen for a new data directory. Member and cluster IDs derive from flags, so
     *     they do not distinguish a member from its wiped successor
     * @param location in the data directory, the last path of the log; in the log directory, the last path of the data
     *     directory; otherwise empty. Not part of the identity
     */
    record OwnerFile(Identity identity, long incarnation, String location) {
        static final String NAME = "owner";

        private static final int FIXED_BYTES = 3 * Long.BYTES;

        /** Returns null if the directory or the file does not exist. */
        static @Nullable OwnerFile read(Path directory) throws IOException {
            if (!Files.exists(directory.resolve(NAME))) {
                return null;
            }
            byte[] content =
                    new StateFile(new ReadOnlyFileSystem(FileSystem.real()), directory.resolve(NAME), false).read();
            if (content == null || content.length < FIXED_BYTES) {
                throw new IOException(directory.resolve(NAME) + " is too short");
            }
            ByteBuffer bytes = ByteBuffer.wrap(content);
            return new OwnerFile(
                    new Identity(bytes.getLong(), new MemberId(bytes.getLong())),
                    bytes.getLong(),
                    StandardCharsets.UTF_8.decode(bytes).toString());
        }

        /** Writes the file durably, unless it already has this content. */
        void write(FileSystem disk, Path directory) throws IOException {
            OwnerFile existing = read(directory);
            if (existing != null && isSameOwner(existing) && location.equals(existing.location)) {
                return;
            }
            byte[] path = location.getBytes(StandardCharsets.UTF_8);
            disk.createDirectoriesDurably(directory);
            new StateFile(disk, directory.resolve(NAME), true)
                    .write(ByteBuffer.allocate(FIXED_BYTES + path.length)
                            .putLong(identity.clusterId())
                            .putLong(identity.memberId().value())
                            .putLong(incarnation)
                            .put(path)
                            .array());
        }

        OwnerFile withLocation(Path path) throws IOException {
            return new OwnerFile(identity, incarnation, path.toRealPath().toString());
        }

        boolean isSameOwner(OwnerFile other) {
            return incarnation == other.incarnation
                    && identity.clusterId() == other.identity.clusterId()
                    && identity.memberId().value() == other.identity.memberId().value();
        }

        String describe() {
            return "member " + identity.memberId() + " of cluster " + Long.toHexString(identity.clusterId())
                    + " (incarnation " + Long.toHexString(incarnation) + ")";
        }
    }
}
