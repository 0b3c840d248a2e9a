/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.LostStateException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Membership;
import dev.nightjar.consensus.Membership.Members;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.jraft.JraftConsensus;
import dev.nightjar.consensus.jraft.LogLoader;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.core.cluster.MemberRegistry;
import dev.nightjar.core.lease.LeaseTable;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.storage.log.SegmentLog;
import dev.nightjar.server.node.NodeSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The directory of a member with its store open. Used by the thread that starts or stops the node. */
public final class NodeFiles implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NodeFiles.class);

    /**
     * System property by which tests of whole servers get small segments, and with them many images and packed files in
     * little time. Not a setting: nothing else is tested with a server's load.
     */
    private static final String SEGMENT_BYTES = "nightjar.test.segment-bytes";

    private final DataDirectory directory;
    private final MemberDisk disk;
    private final DiskReserve reserve;
    private final LogLoader log;
    private final LeaseTable leases;
    private final MvccStore store;
    private @Nullable PeerLedger ledger;

    private NodeFiles(
            DataDirectory directory,
            MemberDisk disk,
            DiskReserve reserve,
            LogLoader log,
            LeaseTable leases,
            MvccStore store) {
        this.disk = disk;
        this.directory = directory;
        this.reserve = reserve;
        this.log = log;
        this.leases = leases;
        this.store = store;
    }

    /** Begins to read the consensus log of a directory, without a change. */
    public interface LogReader {
        LogLoader begin(DataDirectory directory, DiskReserve reserve);
    }

    /**
     * Opens the directory and its store; meanwhile the log is read, too.
     *
     * @param settings where the files are, and who the member is if the directory is new
     * @param disk on which they are
     * @param background runs syncs of the store
     * @throws UnusableFilesException if directory or store cannot be used; all is closed then
     */
    public static NodeFiles open(NodeSettings settings, MemberDisk disk, LogReader logReader, Executor background)
            throws UnusableFilesException {
        DataDirectory directory =
                DataDirectory.open(settings.dataDirectory(), settings.logDirectory(), settings.identity());
        LogLoader log = null;
        NodeFiles files = null;
        try {
            DiskReserve reserve = DiskReserve.of(directory.reserve(), () -> disk.usableBytes(settings.dataDirectory()));
            Path logDirectory = settings.logDirectory();
            if (logDirectory != null) {
                reserve.setLogDisk(() -> disk.usableBytes(logDirectory));
            }
            log = logReader.begin(directory, reserve);
            LeaseTable leases = new LeaseTable();
            files = new NodeFiles(
                    directory,
                    disk,
                    reserve,
                    log,
                    leases,
                    openStore(directory, disk.store(reserve::makeRoom), leases, background));
            return files;
        } catch (IOException | RuntimeException e) {
            throw new UnusableFilesException(
                    "cannot open the store: " + Corruption.describe(MemberLostException.explain(e)), e);
        } finally {
            if (files == null) {
                if (log != null) {
                    log.close();
                }
                close(directory);
            }
        }
    }

    private static MvccStore openStore(
            DataDirectory directory, FileSystem files, LeaseTable leases, Executor background) throws IOException {
        long beganNanos = System.nanoTime();
        SegmentLog records = SegmentLog.open(new SegmentLog.Options(
                files,
                directory.store(),
                Long.getLong(SEGMENT_BYTES, SegmentLog.SEGMENT_BYTES),
                ThreadLocalRandom.current().nextLong(),
                background));
        long checkedNanos = System.nanoTime();
        MvccStore store = MvccStore.open(records, background, leases);
        LOG.atInfo()
                .addKeyValue("path", directory.store().toString())
                .addKeyValue("keys", store.keyCount())
                .addKeyValue("revision", store.publishedRevision())
                .addKeyValue("checked", Duration.ofNanos(checkedNanos - beganNanos))
                .addKeyValue("took", Duration.ofNanos(System.nanoTime() - beganNanos))
                .log("opened backend db");
        if (store.appliedIndex() > 0 && !Ownership.hasLog(directory.wal())) {
            store.close();
            throw new LostStateException("the log in " + directory.wal()
                    + " is missing, though the store holds what its entry " + store.appliedIndex() + " wrote");
        }
        return store;
    }

    public Identity identity() {
        return directory.identity();
    }

    public MvccStore store() {
        return store;
    }

    /** The store's leases. */
    public LeaseTable leases() {
        return leases;
    }

    public DiskReserve reserve() {
        return reserve;
    }

    /**
     * Begins to take part in the log.
     *
     * @param registry of the store
     * @throws UnusableFilesException if the log cannot be used or does not belong to the store; it is as it was then
     */
    public Consensus startLog(MemberRegistry registry, StateMachine stateMachine, Transport transport)
            throws UnusableFilesException {
        try {
            requireLogUpToStore();
            directory.ownership().record(disk.log(reserve::makeRoom));
            ledger = PeerLedger.open(
                    disk.log(_ -> false),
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
                    "cannot open the log: " + Corruption.describe(MemberLostException.explain(e)), e);
        }
    }

    private boolean hasEntries() throws IOException {
        return Ownership.hasLog(directory.wal())
                && (store.appliedIndex() > RaftFiles.BOOTSTRAP_INDEX || log.end() > RaftFiles.BOOTSTRAP_INDEX);
    }

    /** Available after {@link #startLog}. */
    public PeerLedger ledger() {
        return Objects.requireNonNull(ledger);
    }

    /** One that was removed when the others still needed its vote has to help them first. */
    private void requireNotRemoved(Membership membership, MemberRegistry registry) throws UnusableFilesException {
        MemberId self = identity().memberId();
        if (registry.removed().containsKey(self.value()) && !membership.needs(self)) {
            MemberRemovedException removed = new MemberRemovedException();
            throw new UnusableFilesException(
                    removed.getMessage() + ": its files in " + directory.store() + " are of no more use", removed);
        }
    }

    /**
     * Refuses a log that ends before the store does: the store would take what is proposed next for applied already. No
     * crash leaves that as long as the log is synced, as the store takes only entries that are durable.
     */
    private void requireLogUpToStore() throws IOException {
        long applied = store.appliedIndex();
        long end = applied == 0 ? 0 : log.end();
        if (end < applied) {
            throw new LostStateException("the log in " + directory.wal() + " ends, with its snapshots, at entry " + end
                    + ", though the store in " + directory.store() + " holds what its entry " + applied + " wrote");
        }
    }

    /**
     * Refuses a log that names nobody of whom the store has heard. Neither of them has to name this member: a new one
     * gets first what was written before it came, and may be started again after any part of that.
     */
    private void requireSameCluster(Members named, MemberRegistry registry) throws IOException {
        Set<Long> known = new HashSet<>(registry.removed().keySet());
        registry.all().forEach(member -> known.add(member.getID()));
        List<MemberId> all = Stream.concat(named.voters().stream(), named.learners().stream())
                .toList();
        if (!known.isEmpty() && !all.isEmpty() && all.stream().noneMatch(member -> known.contains(member.value()))) {
            throw new IOException("the log in " + directory.wal()
                    + " is, with its snapshots, of another cluster than the store in " + directory.store());
        }
    }

    public Path storeDirectory() {
        return directory.store();
    }

    @Override
    public void close() {
        log.close();
        if (ledger != null) {
            ledger.close();
        }
        try {
            store.close();
        } catch (IOException | RuntimeException e) {
            // What the store lost here the log still has.
            LOG.atWarn().setCause(e).log("failed to close the store");
        }
        close(directory);
    }

    private static void close(DataDirectory directory) {
        try {
            directory.close();
        } catch (IOException e) {
            LOG.atWarn().setCause(e).log("failed to give the data directory free");
        }
    }
}
