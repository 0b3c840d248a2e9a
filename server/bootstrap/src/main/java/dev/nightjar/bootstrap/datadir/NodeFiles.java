/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.base.Supervisor;
import dev.nightjar.bootstrap.handshake.MemberLostException;
import dev.nightjar.bootstrap.handshake.PeerIdentities;
import dev.nightjar.config.ResourceBudget;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LostStateException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Membership;
import dev.nightjar.consensus.Membership.Members;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.jraft.JraftConsensus;
import dev.nightjar.consensus.jraft.LogLoader;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.formats.snapshot.StagingDirectory;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.state.apply.StagingArea;
import dev.nightjar.state.cluster.MemberRegistry;
import dev.nightjar.state.lease.LeaseTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The open files of a member: its data directory, store and Raft log. Verifies at startup that they belong together.
 * Opened and closed by the thread that starts and stops the node.
 */
public final class NodeFiles implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NodeFiles.class);

    /** A system property that lets tests of whole server processes use small segments. Not a supported setting. */
    private static final String SEGMENT_BYTES_PROPERTY = "nightjar.test.segment-bytes";

    private final DataDirectory directory;
    private final MemberDisk disk;
    private final DirectoryGuard guard = new DirectoryGuard(Supervisor.current()::fail);
    private final DiskReserve reserve;
    private final LogLoader log;
    private final MvccStore store;
    private final long segmentBytes;
    private @Nullable LeaseTable leases = new LeaseTable();
    private @Nullable PeerIdentities peerIdentities;

    private NodeFiles(
            DataDirectory directory,
            MemberDisk disk,
            Function<FileSystem, ConsensusConfig> consensusConfig,
            Executor syncExecutor,
            long quotaBytes,
            ResourceBudget budget)
            throws IOException {
        this.directory = directory;
        this.disk = disk;
        segmentBytes = Long.getLong(SEGMENT_BYTES_PROPERTY, SegmentLog.segmentBytesFor(quotaBytes));
        guard.add(directory.root().resolveSibling("")); // its replacement may deny access to the paths below
        for (Path path : directories()) {
            if (Files.exists(path)) {
                guard.add(path);
            }
        }
        Path logDirectory = directory.logDirectory();
        this.reserve = new DiskReserve(
                guard.wrap(FileSystem.real()),
                directory.reserve(),
                () -> disk.usableBytes(directory.root()),
                () -> logDirectory == null ? Long.MAX_VALUE : disk.usableBytes(logDirectory));
        this.log = LogLoader.start(consensusConfig.apply(guard.wrap(disk.log(reserve::reclaimSpace))));
        boolean opened = false;
        try {
            this.store = openStore(syncExecutor, budget);
            opened = true;
        } finally {
            if (!opened) {
                log.close();
            }
        }
    }

    /**
     * Opens the store while the Raft log is read in the background. Takes ownership of the directory.
     *
     * @param consensusConfig creates the Raft configuration for the log's file system
     * @throws UnusableFilesException if the store is unusable; the directory is then closed
     */
    public static NodeFiles open(
            DataDirectory directory,
            MemberDisk disk,
            Function<FileSystem, ConsensusConfig> consensusConfig,
            Executor syncExecutor,
            long quotaBytes,
            ResourceBudget budget)
            throws UnusableFilesException {
        NodeFiles files = null;
        try {
            files = new NodeFiles(directory, disk, consensusConfig, syncExecutor, quotaBytes, budget);
            return files;
        } catch (IOException | RuntimeException e) {
            throw new UnusableFilesException(
                    "cannot open the store: " + Corruption.describe(MemberLostException.wrapIfDataLoss(e)), e);
        } finally {
            if (files == null) {
                close(directory);
            }
        }
    }

    private MvccStore openStore(Executor syncExecutor, ResourceBudget budget) throws IOException {
        long startNanos = System.nanoTime();
        SegmentLog segments = SegmentLog.open(new SegmentLog.Options(
                guard.wrap(disk.store(reserve::reclaimSpace)),
                directory.store(),
                segmentBytes,
                ThreadLocalRandom.current().nextLong(),
                syncExecutor,
                budget.nativeFrameBytes()));
        long checkedNanos = System.nanoTime();
        MvccStore opened =
                MvccStore.open(segments, syncExecutor, budget.historyBytes(), Objects.requireNonNull(leases));
        LOG.atInfo()
                .addKeyValue("path", directory.store().toString())
                .addKeyValue("keys", opened.keyCount())
                .addKeyValue("revision", opened.publishedRevision())
                .addKeyValue("checked", Duration.ofNanos(checkedNanos - startNanos))
                .addKeyValue("took", Duration.ofNanos(System.nanoTime() - startNanos))
                .log("opened backend db");
        if (opened.appliedIndex() > 0 && !FileOwnership.hasLog(directory.wal())) {
            opened.close();
            throw new LostStateException("the Raft log in " + directory.wal()
                    + " is missing, but the store has applied entry " + opened.appliedIndex());
        }
        return opened;
    }

    private Collection<Path> directories() {
        return DataDirectory.directories(directory.root(), directory.wal()).values();
    }

    /** Fails the server if one of its directories was moved, deleted or replaced. Thread-safe; may block. */
    public void checkDirectories() {
        guard.check();
    }

    public Identity identity() {
        return directory.identity();
    }

    public StoreReader store() {
        return store;
    }

    /** Returns the store for the apply thread and the maintenance thread. */
    public MvccStore writableStore() {
        return store;
    }

    /** Hands over the table that the store was opened with, once. It is not kept, because a snapshot replaces it. */
    public LeaseTable takeLeases() {
        LeaseTable taken = Objects.requireNonNull(leases, "the leases have been taken");
        leases = null;
        return taken;
    }

    /** Returns the directory for a standby's files, which may not exist. */
    public Path standbyDirectory() {
        return directory.root().resolve(DataDirectory.STANDBY);
    }

    public StagingArea newStagingArea() {
        FileSystem fileSystem = guard.wrap(disk.store(reserve::reclaimSpace));
        return new StagingDirectory(
                fileSystem,
                standbyDirectory(),
                segmentBytes,
                () -> ThreadLocalRandom.current().nextLong());
    }

    public DiskReserve reserve() {
        return reserve;
    }

    /**
     * Starts JRaft on the log.
     *
     * @throws UnusableFilesException if the log is unusable or does not belong to the store; it is then left unchanged
     */
    public Consensus startConsensus(MemberRegistry registry, StateMachine stateMachine, Transport transport)
            throws UnusableFilesException {
        try {
            requireLogUpToStore();
            directory.ownership().writeOwnerFiles(guard.wrap(disk.log(reserve::reclaimSpace)));
            for (Path path : directories()) {
                guard.add(path);
                guard.addMarker(path.resolve(FileOwnership.OwnerFile.NAME));
            }
            peerIdentities = PeerIdentities.open(
                    guard.wrap(disk.log(_ -> false)),
                    directory.root(),
                    directory.ownership().incarnation(),
                    hasEntries());
            Consensus consensus = JraftConsensus.start(log, stateMachine, transport);
            boolean started = false;
            try {
                requireSameCluster(consensus.membership().members(), registry);
                requireNotRemoved(consensus.membership(), registry);
                started = true;
                return consensus;
            } finally {
                if (!started) {
                    consensus.close();
                }
            }
        } catch (IOException e) {
            throw new UnusableFilesException(
                    "cannot open the Raft log: " + Corruption.describe(MemberLostException.wrapIfDataLoss(e)), e);
        }
    }

    private boolean hasEntries() throws IOException {
        return FileOwnership.hasLog(directory.wal())
                && Math.max(store.appliedIndex(), log.lastIndex()) > RaftFiles.Origin.FIRST.index();
    }

    /** Returns the {@code peers} file, which {@link #startConsensus} opens before it applies any entry. */
    public PeerIdentities peerIdentities() {
        return Objects.requireNonNull(peerIdentities);
    }

    /** A removed member may still start while the Raft configuration needs its vote. */
    private void requireNotRemoved(Membership membership, MemberRegistry registry) throws UnusableFilesException {
        MemberId self = identity().memberId();
        if (registry.removed().containsKey(self.value()) && !membership.isRequired(self)) {
            MemberRemovedException removed = new MemberRemovedException();
            throw new UnusableFilesException(
                    removed.getMessage() + ": its files in " + directory.store()
                            + " can no longer be used; move the directory aside to let it join again",
                    removed);
        }
    }

    /**
     * Rejects a log that ends before the store's applied index, because the store would skip the next entries as
     * already applied. A crash cannot cause this while the log is synced, since only durable entries are applied.
     */
    private void requireLogUpToStore() throws IOException {
        long applied = store.appliedIndex();
        long end = applied == 0 ? 0 : log.lastIndex();
        if (end < applied) {
            throw new LostStateException("the Raft log in " + directory.wal() + " ends at entry " + end
                    + ", but the store in " + directory.store() + " has applied entry " + applied);
        }
    }

    /**
     * Rejects a log whose configuration shares no member with the registry. Neither needs to include this member: a new
     * member first receives the entries that precede its addition, and may restart after any of them.
     */
    private void requireSameCluster(Members configuration, MemberRegistry registry) throws IOException {
        Set<Long> registered = new HashSet<>(registry.removed().keySet());
        registry.all().forEach(member -> registered.add(member.getID()));
        List<MemberId> members = Stream.concat(configuration.voters().stream(), configuration.learners().stream())
                .toList();
        if (!registered.isEmpty()
                && !members.isEmpty()
                && members.stream().noneMatch(member -> registered.contains(member.value()))) {
            throw new IOException("the Raft log in " + directory.wal()
                    + " belongs to a different cluster than the store in " + directory.store());
        }
    }

    public Path storeDirectory() {
        return directory.store();
    }

    @Override
    public void close() {
        Supervisor.runAll(
                log::close,
                this::closePeerIdentities,
                this::closeStore,
                guard::check,
                guard::close,
                () -> close(directory));
    }

    private void closePeerIdentities() {
        if (peerIdentities != null) {
            peerIdentities.close();
        }
    }

    private void closeStore() {
        try {
            store.close();
        } catch (IOException | RuntimeException e) {
            // Unsynced changes are replayed from the log at the next startup.
            LOG.atWarn().setCause(e).log("failed to close the store");
        }
    }

    private static void close(DataDirectory directory) {
        try {
            directory.close();
        } catch (IOException e) {
            LOG.atWarn().setCause(e).log("failed to unlock the data directory");
        }
    }
}
