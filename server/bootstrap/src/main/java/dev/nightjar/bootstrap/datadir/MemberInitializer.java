/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.base.ThreadTracker;
import dev.nightjar.bootstrap.datadir.FileOwnership.OwnerFile;
import dev.nightjar.bootstrap.handshake.PeerIdentities;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.formats.snapshot.RestoreSource;
import dev.nightjar.formats.snapshot.StoreRestore.RestoredState;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.LockFile;
import dev.nightjar.fs.OwnerOnlyFiles;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.stamp.RevisionBump;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.apply.CommandCodec;
import dev.nightjar.state.apply.CommandCodec.EntryOrigin;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.ForcedCluster;
import dev.nightjar.state.apply.InitialState;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.state.lease.LeaseTable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares a member's data directory before the server starts: for a new cluster, for a cluster restored from a backup,
 * or for {@code --force-new-cluster}.
 *
 * <p>The {@code format} file is written last, so a server never starts on a partly initialized directory. Not
 * thread-safe.
 */
public final class MemberInitializer {
    private static final Logger LOG = LoggerFactory.getLogger(MemberInitializer.class);

    private final Path dataDir;
    private final Path root;
    private final @Nullable Path logDirectory;
    private final Identity identity;
    private final List<Member> members;

    /** Writing a large store takes long enough for an operator to replace the directory meanwhile. */
    private final DirectoryGuard guard;

    /** The revision and the number of keys of a restored store. */
    public record Restored(long revision, long keys) {}

    /**
     * @param logDirectory {@code --wal-dir}, or null for the default
     * @param members all members of the new cluster, including this one
     */
    public MemberInitializer(Path dataDir, @Nullable Path logDirectory, Identity identity, List<Member> members) {
        this(dataDir, logDirectory, identity, members, new DirectoryGuard(_ -> {}));
    }

    MemberInitializer(
            Path dataDir, @Nullable Path logDirectory, Identity identity, List<Member> members, DirectoryGuard guard) {
        this.guard = guard;
        this.dataDir = dataDir;
        this.root = dataDir.resolve(DataDirectory.MEMBER);
        this.logDirectory = logDirectory;
        this.identity = identity;
        this.members = List.copyOf(members);
    }

    /**
     * Creates the files of an initial member of a new cluster, so that the membership is known from the first entry on.
     * A marker file exists meanwhile; if an interrupted attempt has left it behind, that attempt's files are discarded.
     *
     * @throws UnusableFilesException if the directory holds other data of Nightjar or etcd
     */
    public void bootstrap() throws UnusableFilesException {
        try {
            var _ = restoreAtStart(null, StartingPoint.NEW_CLUSTER);
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    /** Like {@link #bootstrap}, with the content of a backup if there is one. */
    public Restored restoreAtStart(@Nullable RestoreSource backup, StartingPoint start)
            throws IOException, UnusableFilesException {
        DataDirectory.create(dataDir);
        try (LockFile _ = DataDirectory.lock(root)) {
            beginBootstrap();
            FileOwnership.requireUnused(root, logDirectory);
            Restored restored = writeInitialState(backup, start);
            Placeholders.write(root, wal());
            DataDirectory.writeFormat(root, identity);
            Files.delete(root.resolve(DataDirectory.BOOTSTRAP_MARKER));
            return restored;
        }
    }

    private void beginBootstrap() throws IOException, UnusableFilesException {
        if (Identity.existsIn(dataDir)) {
            throw new UnusableFilesException("the data directory " + dataDir + " is already initialized");
        }
        if (!Files.exists(root.resolve(DataDirectory.BOOTSTRAP_MARKER))) {
            DataDirectory.requireNoData(dataDir, logDirectory);
            OwnerOnlyFiles.createFile(root.resolve(DataDirectory.BOOTSTRAP_MARKER));
            FileSystem.real().syncDirectory(root);
            return;
        }
        deleteInitialState();
    }

    /**
     * Creates the member's files from a backup. If that fails, the files created so far are deleted.
     *
     * @throws UnusableFilesException if the data directory or the log directory already holds data
     */
    public Restored restore(RestoreSource backup, StartingPoint start) throws IOException, UnusableFilesException {
        requireEmpty();
        List<Path> created = Stream.concat(DataDirectory.SUBDIRECTORIES.stream().map(root::resolve), Stream.of(root))
                .filter(Files::notExists)
                .toList();
        DataDirectory.create(dataDir);
        boolean needsCleanup = false;
        try (LockFile _ = DataDirectory.lock(root)) {
            requireEmpty(); // a concurrent restore may have finished meanwhile
            FileOwnership.requireUnused(root, logDirectory);
            needsCleanup = true; // not earlier: files that exist before this point are not ours to delete
            Restored restored = writeInitialState(backup, start);
            if (start.minTerm() > 0) {
                OwnerOnlyFiles.createFile(root.resolve(DataDirectory.RESTORE_MARKER));
            }
            Placeholders.write(root, wal());
            DataDirectory.writeFormat(root, identity);
            needsCleanup = false;
            return restored;
        } finally {
            if (needsCleanup) {
                deleteInitialState();
                Files.deleteIfExists(root.resolve(DataDirectory.LOCK));
                for (Path directory : created) {
                    deleteTree(directory);
                }
            }
        }
    }

    private Path wal() {
        return DataDirectory.findWal(root, logDirectory);
    }

    /** Accepts foreign files, and also etcd's WAL in {@code --wal-dir}, so that a migration can keep that flag. */
    public void requireEmpty() throws UnusableFilesException {
        String message = "data-dir \"" + dataDir + "\" not empty or could not be read";
        try {
            List<String> found = DataDirectory.memberFiles(dataDir);
            if (!found.isEmpty()) {
                throw new UnusableFilesException(message + ": it holds " + DataDirectory.abbreviate(found));
            }
            if (EtcdData.existsIn(dataDir)) {
                throw new UnusableFilesException(message + ": it holds etcd's data. Restore into another directory");
            }
        } catch (IOException e) {
            throw new UnusableFilesException(message + ": " + FileErrors.describe(e), e);
        }
    }

    /** Writes the store, the log and a Raft snapshot. Their content is the same on all initial members. */
    Restored writeInitialState(@Nullable RestoreSource backup, StartingPoint start)
            throws IOException, UnusableFilesException {
        guard.add(root.resolve(DataDirectory.LOCK));
        FileSystem files = guard.wrap(FileSystem.real());
        ThreadTracker threads = new ThreadTracker();
        try (ExecutorService syncExecutor = Executors.newSingleThreadExecutor(threads.factory("nightjar-restore"))) {
            SegmentLog.Options options = new SegmentLog.Options(
                    files,
                    root.resolve(DataDirectory.STORE),
                    SegmentLog.SEGMENT_BYTES,
                    ThreadLocalRandom.current().nextLong(),
                    syncExecutor);
            if (backup != null) {
                backup.writeHistory(SegmentLog.open(options), start.revisionBump());
                PeerIdentities.createRestored(files, root);
            }
            LeaseTable leases = new LeaseTable();
            try (MvccStore store =
                    MvccStore.open(SegmentLog.open(options), syncExecutor, /* maxListedBytes= */ 0, leases)) {
                RestoredState state = new RestoredState(
                        store,
                        new Registries(store, leases, LoginListener.NONE),
                        start.origin().index(),
                        start.origin().term());
                if (backup != null) {
                    backup.writeMetadata(state);
                }
                members.forEach(state::addMember);
                RevisionBump bump = start.deferredBumpFor(store);
                if (bump != null && backup != null && !backup.hasUnusedBump()) {
                    InitialState.deferBump(store, bump);
                }
                state.commit();
                if (members.size() > 1) {
                    InitialState.recordDigest(store);
                    state.commit();
                }
                store.rollSegment();
                writeRaftFiles(store, start);
                return new Restored(store.publishedRevision(), store.keyCount());
            }
        } finally {
            threads.join();
            guard.requireInPlace();
        }
    }

    /** Comes last, because scripts take the existence of the log directory to mean that the member has data. */
    private void writeRaftFiles(MvccStore store, StartingPoint start) throws IOException, UnusableFilesException {
        List<MemberId> voters =
                members.stream().map(member -> new MemberId(member.getID())).toList();
        try (FileOwnership ownership = FileOwnership.acquire(root, logDirectory, identity)) {
            ownership.writeOwnerFiles(FileSystem.real());
            RaftFiles.bootstrap(
                    ConsensusConfig.of(
                            identity.memberId(), voters, wal(), root.resolve(DataDirectory.SNAP), System::nanoTime),
                    start.origin(),
                    start.minTerm(),
                    store::checkpoint);
        }
    }

    /**
     * Derives the term of a restored member from the clock again, because another restored store may have served
     * clients since the restore. Does nothing after the first start.
     *
     * @param logDirectory {@code --wal-dir}, or null for the default
     */
    public static void raiseTermOfRestore(Path dataDir, @Nullable Path logDirectory, long nowMillis)
            throws UnusableFilesException {
        Path marker = dataDir.resolve(DataDirectory.MEMBER, DataDirectory.RESTORE_MARKER);
        if (!Files.exists(marker) || !Identity.existsIn(dataDir)) {
            return;
        }
        try (DataDirectory directory = DataDirectory.open(dataDir, logDirectory, Identity.read(dataDir))) {
            RaftFiles.raiseTerm(soleVoter(directory), StartingPoint.termAt(nowMillis));
            Files.delete(marker);
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    /**
     * Verifies that a member is empty and can write its files, before it reports to its peers that it is empty.
     * Discards the files of an interrupted {@link #bootstrap}.
     *
     * @param logDirectory {@code --wal-dir}, or null for the default
     */
    public static void prepareEmpty(Path dataDir, @Nullable Path logDirectory) throws UnusableFilesException {
        Path root = dataDir.resolve(DataDirectory.MEMBER);
        Path marker = root.resolve(DataDirectory.BOOTSTRAP_MARKER);
        try {
            DataDirectory.create(dataDir);
            try (LockFile _ = DataDirectory.lock(root)) {
                if (Files.exists(marker) && !Identity.existsIn(dataDir)) {
                    deleteInitialState(root, DataDirectory.findWal(root, logDirectory));
                    Files.delete(marker);
                }
                DataDirectory.requireNoData(dataDir, logDirectory);
                FileOwnership.requireUnused(root, logDirectory);
            }
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    /**
     * Empties a member by renaming its directory. Earlier such directories are kept. Returns the new path.
     *
     * @param logDirectory {@code --wal-dir}, or null for the default
     * @throws UnusableFilesException if the member has files outside that directory, or is running
     */
    public static Path moveAside(Path dataDir, @Nullable Path logDirectory) throws UnusableFilesException {
        Path root = dataDir.resolve(DataDirectory.MEMBER);
        Path target = dataDir.resolve(DataDirectory.REMOVED_MEMBER);
        for (int number = 2; Files.exists(target); number++) {
            target = dataDir.resolve(DataDirectory.REMOVED_MEMBER + "." + number);
        }
        try {
            for (Path directory : DataDirectory.directories(root, root.resolve(DataDirectory.WAL))
                    .values()) {
                if (logDirectory != null || isLinkOrMount(directory)) {
                    throw new UnusableFilesException(
                            "the files of this member cannot be moved aside automatically, because it uses --wal-dir, a link"
                                    + " or a mount point. Move the contents of its directories elsewhere, and restart it");
                }
            }
            try (LockFile _ = DataDirectory.lock(root)) {
                Files.move(root, target, StandardCopyOption.ATOMIC_MOVE);
                FileSystem.real().syncDirectory(dataDir);
            }
            return target;
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    /** Empties a member that has joined a cluster, but has received none of its data. */
    public static void discard(Path dataDir, @Nullable Path logDirectory) throws UnusableFilesException {
        Path root = dataDir.resolve(DataDirectory.MEMBER);
        try (LockFile _ = DataDirectory.lock(root)) {
            // With the marker, the next start finishes an interrupted deletion.
            FileSystem.real().writeAtomically(root.resolve(DataDirectory.BOOTSTRAP_MARKER), "");
            Files.delete(root.resolve(DataDirectory.FORMAT_FILE));
            Files.deleteIfExists(root.resolve(DataDirectory.RESERVE));
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
        prepareEmpty(dataDir, logDirectory);
    }

    static boolean isLinkOrMount(Path directory) throws IOException {
        return Files.isSymbolicLink(directory)
                || (Files.exists(directory)
                        && !Files.getFileStore(directory).equals(Files.getFileStore(directory.resolveSibling(""))));
    }

    private static ConsensusConfig soleVoter(DataDirectory directory) {
        MemberId self = directory.identity().memberId();
        return ConsensusConfig.of(self, List.of(self), directory.wal(), directory.snapshots(), System::nanoTime);
    }

    /**
     * Makes an existing member the only one of its cluster. This replaces the Raft configuration and appends a command
     * that removes the others from the registry. The member then bumps its revision before it serves clients, unless it
     * was the only voter and the arguments show no loss.
     *
     * @param logDirectory {@code --wal-dir}, or null for the default
     * @param knownRevision the highest revision of a peer or the archive, or 0. If it exceeds the member's own, the bump
     *     starts from it.
     * @param discardsHistory whether to bump in any case, as beside a diverged copy or an unreadable archive
     */
    public static void forceNewCluster(
            Path dataDir, @Nullable Path logDirectory, long knownRevision, boolean discardsHistory, long nowMillis)
            throws UnusableFilesException {
        try (DataDirectory directory = DataDirectory.open(dataDir, logDirectory, Identity.read(dataDir))) {
            if (!FileOwnership.hasLog(directory.wal())) {
                return; // the member never joined, or startup will report the missing log
            }
            Identity identity = directory.identity();
            MemberId self = identity.memberId();
            LOG.atInfo()
                    .addKeyValue("cluster-id", Long.toHexString(identity.clusterId()))
                    .addKeyValue("local-member-id", self.toString())
                    .log("forcing restart member");
            var command = new ForcedCluster(self.value(), knownRevision, discardsHistory, nowMillis);
            RaftFiles.forceNewCluster(soleVoter(directory), StartingPoint.termAt(nowMillis), List.of(toEntry(command)));
        } catch (IOException e) {
            throw new UnusableFilesException("cannot open the Raft log: " + e.getMessage(), e);
        }
    }

    private static ByteBuffer toEntry(ForcedCluster command) {
        byte[] change = command.encode();
        ByteBuffer entry = ByteBuffer.allocate(
                CommandCodec.ENTRY_HEADER_BYTES + CommandCodec.encodedSize(Caller.ANONYMOUS, change));
        // An entry without a number starts an epoch without an ID, which marks the takeover in the history.
        CommandCodec.writeEntryHeader(entry, new EntryOrigin(0, 0), 1);
        CommandCodec.writeCommand(entry, CommandType.FORCE_NEW_CLUSTER, Caller.ANONYMOUS, change);
        return entry.flip();
    }

    /** Deletes what an unfinished initialization has written. Can be repeated after a crash. */
    void deleteInitialState() throws IOException {
        guard.requireInPlace();
        deleteInitialState(root, wal());
    }

    private static void deleteInitialState(Path root, Path wal) throws IOException {
        Files.deleteIfExists(root.resolve(DataDirectory.FORMAT_FILE));
        Files.deleteIfExists(root.resolve(PeerIdentities.NAME));
        Files.deleteIfExists(root.resolve(DataDirectory.RESTORE_MARKER));
        OwnerFile owner = OwnerFile.read(root);
        OwnerFile logOwner = OwnerFile.read(wal);
        if (owner != null && logOwner != null && logOwner.isSameOwner(owner)) {
            deleteOwnFiles(DirectoryKind.LOG, wal);
        }
        deleteOwnFiles(DirectoryKind.STORE, root.resolve(DataDirectory.STORE));
        deleteOwnFiles(DirectoryKind.SNAPSHOTS, root.resolve(DataDirectory.SNAP));
        deleteOwnFiles(DirectoryKind.LOG, root.resolve(DataDirectory.WAL));
        Files.deleteIfExists(root.resolve(OwnerFile.NAME));
    }

    private static void deleteOwnFiles(DirectoryKind kind, Path directory) throws IOException {
        for (String name : kind.contentNames(directory)) { // before the owner file, which identifies the content
            deleteTree(directory.resolve(name));
        }
        for (String name : kind.ownNames(directory)) {
            deleteTree(directory.resolve(name));
        }
    }

    private static void deleteTree(Path tree) throws IOException {
        if (Files.exists(tree)) {
            try (Stream<Path> paths = Files.walk(tree)) {
                for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(path);
                }
            }
        }
    }
}
