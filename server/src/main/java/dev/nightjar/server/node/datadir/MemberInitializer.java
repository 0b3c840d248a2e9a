/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.common.ThreadTracker;
import dev.nightjar.common.fs.FileErrors;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.common.fs.OwnerOnlyFiles;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.core.apply.CommandCodec;
import dev.nightjar.core.apply.CommandCodec.EntryOrigin;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.MemberChange;
import dev.nightjar.core.apply.Registries;
import dev.nightjar.core.auth.Caller;
import dev.nightjar.core.auth.LoginListener;
import dev.nightjar.core.backup.StoreRestore;
import dev.nightjar.core.backup.StoreRestore.RestoredState;
import dev.nightjar.core.lease.LeaseTable;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.storage.log.SegmentLog;
import dev.nightjar.server.node.datadir.Ownership.OwnerFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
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

    private final Path root;
    private final @Nullable Path logDirectory;
    private final Identity identity;
    private final List<Member> members;

    /** The revision and the number of keys of a restored store. */
    public record Restored(long revision, long keys) {}

    /**
     * @param root the data directory
     * @param logDirectory {@code --wal-dir}, or null for the default
     * @param members all members of the new cluster, including this one
     */
    public MemberInitializer(Path root, @Nullable Path logDirectory, Identity identity, List<Member> members) {
        this.root = root;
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
            DataDirectory.create(root);
            try (DirectoryLock _ = DataDirectory.lock(root)) {
                beginBootstrap();
                Ownership.requireUnused(root, logDirectory);
                try (Ownership ownership = Ownership.acquire(root, logDirectory, identity)) {
                    var _ = writeInitialState(ownership, null, 0);
                }
                DataDirectory.writeFormat(root, identity);
                Files.delete(root.resolve(DataDirectory.BOOTSTRAP_MARKER));
            }
        } catch (IOException e) {
            throw UnusableFilesException.of(root, e);
        }
    }

    private void beginBootstrap() throws IOException, UnusableFilesException {
        if (Identity.existsIn(root)) {
            throw new UnusableFilesException("the data directory " + root + " is already initialized");
        }
        if (!Files.exists(root.resolve(DataDirectory.BOOTSTRAP_MARKER))) {
            DataDirectory.requireNoData(root, logDirectory);
            OwnerOnlyFiles.createFile(root.resolve(DataDirectory.BOOTSTRAP_MARKER));
            FileSystem.real().syncDirectory(root);
            return;
        }
        OwnerFile owner = OwnerFile.read(root);
        if (owner != null && logDirectory != null) {
            OwnerFile logOwner = OwnerFile.read(logDirectory);
            if (logOwner != null && logOwner.isSameOwner(owner)) {
                deleteOwnFiles(DirectoryKind.LOG, logDirectory);
            }
        }
        deleteInitialState();
    }

    /**
     * Creates the member's files from a backup. If that fails, the files created so far are deleted.
     *
     * @param revisionBump see {@link StoreRestore#writeHistory}
     * @throws UnusableFilesException if the data directory or the log directory already holds data
     */
    public Restored restore(StoreRestore backup, long revisionBump) throws IOException, UnusableFilesException {
        requireEmpty();
        DataDirectory.create(root);
        List<Path> created = DataDirectory.SUBDIRECTORIES.stream()
                .map(root::resolve)
                .filter(Files::notExists)
                .toList();
        boolean ownsLog = false;
        boolean needsCleanup = false;
        try (DirectoryLock _ = DataDirectory.lock(root)) {
            requireEmpty(); // a concurrent restore may have finished meanwhile
            Ownership.requireUnused(root, logDirectory);
            needsCleanup = true; // not earlier: files that exist before this point are not ours to delete
            Restored restored;
            try (Ownership ownership = Ownership.acquire(root, logDirectory, identity)) {
                ownsLog = true;
                restored = writeInitialState(ownership, backup, revisionBump);
                PeerIdentities.createRestored(FileSystem.real(), root);
            }
            DataDirectory.writeFormat(root, identity);
            needsCleanup = false;
            return restored;
        } finally {
            if (needsCleanup) {
                if (ownsLog && logDirectory != null) {
                    deleteOwnFiles(DirectoryKind.LOG, logDirectory);
                }
                deleteInitialState();
                for (Path directory : created) {
                    deleteTree(directory);
                }
                for (String name : List.of(PeerIdentities.NAME, DataDirectory.FORMAT_FILE, DataDirectory.LOCK)) {
                    Files.deleteIfExists(root.resolve(name));
                }
            }
        }
    }

    /** Accepts foreign files, and also etcd's WAL in {@code --wal-dir}, so that a migration can keep that flag. */
    private void requireEmpty() throws UnusableFilesException {
        String message = "data-dir \"" + root + "\" not empty or could not be read";
        try {
            List<String> found = DataDirectory.memberFiles(root);
            if (!found.isEmpty()) {
                throw new UnusableFilesException(message + ": it holds " + DataDirectory.abbreviate(found));
            }
            if (EtcdData.existsIn(root)) {
                throw new UnusableFilesException(message + ": it holds etcd's data. Restore into another directory");
            }
        } catch (IOException e) {
            throw new UnusableFilesException(message + ": " + FileErrors.describe(e), e);
        }
    }

    /** Writes the store, the log and a Raft snapshot. Their content is the same on all initial members. */
    private Restored writeInitialState(Ownership ownership, @Nullable StoreRestore backup, long revisionBump)
            throws IOException {
        ownership.writeOwnerFiles(FileSystem.real());
        ThreadTracker threads = new ThreadTracker();
        try (ExecutorService syncExecutor = Executors.newSingleThreadExecutor(threads.factory("nightjar-restore"))) {
            SegmentLog.Options options = new SegmentLog.Options(
                    FileSystem.real(),
                    root.resolve(DataDirectory.STORE),
                    SegmentLog.SEGMENT_BYTES,
                    ThreadLocalRandom.current().nextLong(),
                    syncExecutor);
            if (backup != null) {
                backup.writeHistory(SegmentLog.open(options), revisionBump);
            }
            LeaseTable leases = new LeaseTable();
            try (MvccStore store =
                    MvccStore.open(SegmentLog.open(options), syncExecutor, /* maxListedBytes= */ 0, leases)) {
                RestoredState state = new RestoredState(
                        store,
                        new Registries(store, leases, LoginListener.NONE),
                        RaftFiles.BOOTSTRAP_INDEX,
                        RaftFiles.BOOTSTRAP_TERM);
                if (backup != null) {
                    backup.writeMetadata(state);
                }
                members.forEach(state::addMember);
                state.commit();
                store.rollSegment();
                List<MemberId> voters = members.stream()
                        .map(member -> new MemberId(member.getID()))
                        .toList();
                RaftFiles.bootstrap(
                        ConsensusConfig.of(
                                identity.memberId(),
                                voters,
                                ownership.wal(),
                                root.resolve(DataDirectory.SNAP),
                                System::nanoTime),
                        store::checkpoint);
                return new Restored(store.publishedRevision(), store.keyCount());
            }
        } finally {
            threads.join();
        }
    }

    /**
     * Makes an existing member the only one of its cluster. This replaces the Raft configuration and appends a command
     * that removes the others from the registry. Idempotent.
     *
     * @param logDirectory {@code --wal-dir}, or null for the default
     */
    public static void forceNewCluster(Path root, @Nullable Path logDirectory) throws UnusableFilesException {
        try (DataDirectory directory = DataDirectory.open(root, logDirectory, Identity.read(root))) {
            if (!Ownership.hasLog(directory.wal())) {
                return; // the member never joined, or startup will report the missing log
            }
            Identity identity = directory.identity();
            MemberId self = identity.memberId();
            LOG.atInfo()
                    .addKeyValue("cluster-id", Long.toHexString(identity.clusterId()))
                    .addKeyValue("local-member-id", self.toString())
                    .log("forcing restart member");
            RaftFiles.forceNewCluster(
                    ConsensusConfig.of(self, List.of(self), directory.wal(), directory.snapshots(), System::nanoTime),
                    List.of(keepOnlyEntry(self)));
        } catch (IOException e) {
            throw new UnusableFilesException("cannot open the log: " + e.getMessage(), e);
        }
    }

    private static ByteBuffer keepOnlyEntry(MemberId self) {
        Member member = Member.newBuilder().setID(self.value()).build();
        byte[] change = new MemberChange(MemberChange.Kind.KEEP_ONLY, member, 0).encode();
        ByteBuffer entry = ByteBuffer.allocate(
                CommandCodec.ENTRY_HEADER_BYTES + CommandCodec.encodedSize(Caller.ANONYMOUS, change));
        CommandCodec.writeEntryHeader(entry, EntryOrigin.NONE, 1);
        CommandCodec.writeCommand(entry, CommandType.MEMBER_CHANGE, Caller.ANONYMOUS, change);
        return entry.flip();
    }

    /** Deletes what {@link #writeInitialState} has written to the data directory. */
    private void deleteInitialState() throws IOException {
        deleteOwnFiles(DirectoryKind.STORE, root.resolve(DataDirectory.STORE));
        deleteOwnFiles(DirectoryKind.SNAPSHOTS, root.resolve(DataDirectory.SNAP));
        deleteOwnFiles(DirectoryKind.LOG, root.resolve(DataDirectory.WAL));
        Files.deleteIfExists(root.resolve(OwnerFile.NAME));
    }

    private static void deleteOwnFiles(DirectoryKind kind, Path directory) throws IOException {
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
