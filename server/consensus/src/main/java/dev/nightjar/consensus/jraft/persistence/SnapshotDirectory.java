/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.option.SnapshotCopierOptions;
import com.alipay.sofa.jraft.storage.SnapshotStorage;
import com.alipay.sofa.jraft.storage.SnapshotThrottle;
import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotCopier;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotMetaTable;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotWriter;
import com.alipay.sofa.jraft.util.Utils;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.jraft.persistence.IncomingFiles.RemoteFile;
import dev.nightjar.consensus.log.StateFile;
import dev.nightjar.fs.FileSystem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores Raft snapshots in JRaft's format. A snapshot is written to a temporary directory, synced and renamed. It is
 * deleted once there is a newer one and its last reader is closed.
 *
 * <p>This replaces JRaft's storage, which bypasses the member's {@link FileSystem} and has these faults:
 *
 * <ul>
 *   <li>It stops the node if it cannot create a snapshot or write its metadata, for example on a full disk. Here only
 *       the snapshot fails.
 *   <li>Its copier restarts every download from the beginning, ignores failed fsyncs, and stops the node if the leader
 *       cannot read a file. {@link Download} replaces it.
 *   <li>It does not start if it cannot parse a name that begins like a snapshot's, or cannot delete an obsolete
 *       snapshot. {@link #init} renames those.
 * </ul>
 *
 * <p>Thread-safe, given that JRaft saves, downloads or loads one snapshot at a time.
 */
public final class SnapshotDirectory implements SnapshotStorage {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotDirectory.class);

    /** An unfinished snapshot, which is deleted on startup. */
    private static final String TEMP_DIRECTORY = "temp";

    /** Marks an entry whose name must be freed for a snapshot. */
    private static final String IGNORED_PREFIX = "ignored-";

    /** Delays the report of a failed download, because the leader retries immediately. */
    private static final Duration TRANSIENT_FAILURE_DELAY = Duration.ofSeconds(1);

    /** The delay for failures such as a full disk or a corrupt file. A leader change cuts it short. */
    private static final Duration PERSISTENT_FAILURE_DELAY = Duration.ofSeconds(10);

    private final Path directory;
    private final FileSystem fileSystem;
    private final MemberId self;
    private final Transport transport;
    private final LongSupplier nanoClock;
    private final IncomingFiles incoming;
    private final StateMachine stateMachine;

    /** JRaft never closes the reader of a downloaded snapshot, so that is done when the next one is created. */
    private final AtomicReference<@Nullable SnapshotReader> downloaded = new AtomicReference<>();

    /** The references to each snapshot by index: its open readers, plus one for the latest. */
    @GuardedBy("this")
    private final Map<Long, Integer> references = new HashMap<>();

    /** 0 if there is no snapshot. Writes are guarded by this, which is never held during I/O. */
    private volatile long latestIndex;

    /** @param stateMachine validates downloaded snapshots */
    public SnapshotDirectory(ConsensusConfig config, Transport transport, StateMachine stateMachine) {
        this.directory = config.snapshotDirectory();
        this.fileSystem = config.environment().fileSystem();
        this.self = config.self();
        this.transport = transport;
        this.stateMachine = stateMachine;
        this.nanoClock = config.environment().nanoClock();
        this.incoming = new IncomingFiles(fileSystem, directory, config.fsync());
    }

    /**
     * Completes a snapshot that {@link #create} started. This is separate from closing the writer, because JRaft stops
     * the node if that fails.
     */
    public static void writeMetadata(SnapshotWriter writer, SnapshotMeta meta) throws IOException {
        ((Writer) writer).writeMetadata(meta);
    }

    /** Returns whether a member creates an entry of this name in its snapshot directory. */
    public static boolean isOwnName(String name) {
        return SnapshotFiles.isSnapshotName(name)
                || StateFile.isOwnName(name, VoteStorage.FILE)
                || name.equals(TEMP_DIRECTORY)
                || name.equals(IncomingFiles.DIRECTORY);
    }

    @Override
    public boolean init(@Nullable Void unused) {
        try {
            List<Path> snapshots = SnapshotFiles.list(directory);
            if (snapshots.size() > 1) {
                fileSystem.syncDirectory(directory); // the member may have been killed right after the last rename
            }
            for (String name : fileSystem.list(directory)) {
                Path entry = directory.resolve(name);
                if (snapshots.contains(entry)) {
                    if (!entry.equals(snapshots.getLast())) {
                        discard(entry);
                    }
                } else if (name.startsWith(Snapshot.JRAFT_SNAPSHOT_PREFIX)) {
                    setAside(entry, "the name is reserved for Raft snapshots");
                }
            }
            discard(directory.resolve(TEMP_DIRECTORY));
            setLatest(SnapshotFiles.latestIndex(directory));
            return true;
        } catch (IOException e) {
            LOG.atError().addKeyValue("error", e.toString()).log("failed to clean up the snapshot directory");
            return false;
        }
    }

    private void setLatest(long index) {
        long previous;
        synchronized (this) {
            previous = latestIndex;
            latestIndex = index;
            references.merge(index, 1, Integer::sum);
        }
        if (previous > 0) {
            release(previous, true);
        }
    }

    /**
     * Drops a reference to a snapshot, and deletes the snapshot if it was the last.
     *
     * @param gradually false for readers, which JRaft closes under the lock of a replicator
     */
    private void release(long index, boolean gradually) {
        synchronized (this) {
            if (references.computeIfPresent(index, (_, count) -> count == 1 ? null : count - 1) != null) {
                return;
            }
        }
        deleteQuietly(SnapshotFiles.path(directory, index), gradually);
    }

    /** A failure is only logged, because the next startup deletes what is left. */
    private void deleteQuietly(Path snapshot, boolean gradually) {
        try {
            delete(snapshot, gradually);
        } catch (IOException e) {
            LOG.atWarn().addKeyValue("error", e.toString()).log("failed to delete an unused Raft snapshot");
        }
    }

    private void delete(Path path, boolean gradually) throws IOException {
        if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
            for (String name : fileSystem.list(path)) {
                delete(path.resolve(name), gradually);
            }
        }
        if (gradually && fileSystem.exists(path)) {
            fileSystem.deleteGradually(path);
        } else {
            fileSystem.deleteIfExists(path);
        }
    }

    /** Deletes an obsolete or unfinished snapshot if it exists, or renames it if that fails. */
    private void discard(Path snapshot) throws IOException {
        try {
            delete(snapshot, false);
        } catch (IOException e) {
            setAside(snapshot, "cannot delete it: " + e);
        }
    }

    private void setAside(Path path, String reason) throws IOException {
        Path target = path;
        do {
            target = target.resolveSibling(IGNORED_PREFIX + target.getFileName());
        } while (Files.exists(target, LinkOption.NOFOLLOW_LINKS));
        fileSystem.rename(path, target);
        LOG.atWarn()
                .addKeyValue("from", path)
                .addKeyValue("to", target)
                .addKeyValue("reason", reason)
                .log("renamed a file in the snapshot directory");
    }

    /** Starts a local snapshot. The member is evidently following the log, so partial downloads are deleted. */
    @Override
    public SnapshotWriter create() {
        incoming.clear();
        try {
            return newWriter();
        } catch (IOException e) {
            throw new ConsensusException(ProposalFailure.STOPPED, "snapshot failed: " + e.getMessage());
        }
    }

    /** Opens the latest snapshot. Returns null if there is none or its metadata is unreadable. */
    @Override
    public @Nullable SnapshotReader open() {
        long index;
        synchronized (this) {
            index = latestIndex;
            if (index == 0) {
                return null;
            }
            references.merge(index, 1, Integer::sum);
        }
        try {
            return new OpenSnapshot(
                    fileSystem, SnapshotFiles.path(directory, index), self, () -> release(index, false));
        } catch (IOException e) {
            LOG.atError().addKeyValue("error", e.toString()).log("failed to open the Raft snapshot");
            release(index, false);
            return null;
        }
    }

    private Writer newWriter() throws IOException {
        Utils.closeQuietly(downloaded.getAndSet(null));
        Path temporary = directory.resolve(TEMP_DIRECTORY);
        try {
            discard(temporary);
            fileSystem.createDirectories(temporary);
            return new Writer(temporary);
        } catch (IOException e) {
            throw new IOException("cannot write to " + directory + ": " + e.getMessage(), e);
        }
    }

    @Override
    public @Nullable SnapshotCopier startToCopyFrom(String uri, SnapshotCopierOptions options) {
        try {
            Download download = new Download(new RemoteSnapshot(transport, uri, nanoClock));
            download.start();
            return download;
        } catch (IllegalArgumentException e) {
            return null; // JRaft logs the invalid URI and reports it to the leader
        }
    }

    @Override
    public SnapshotReader copyFrom(String uri, SnapshotCopierOptions options) {
        throw new UnsupportedOperationException("JRaft only calls startToCopyFrom");
    }

    @Override
    public boolean setFilterBeforeCopyRemote() {
        return false;
    }

    @Override
    public void setSnapshotThrottle(SnapshotThrottle throttle) {
        throw new UnsupportedOperationException("RequestReceiver throttles transfers");
    }

    @Override
    public void shutdown() {}

    /** Validates downloaded files and makes them the latest snapshot, under the given names. */
    private void install(SnapshotMeta meta, Map<String, Path> files) throws IOException {
        try (Writer writer = newWriter()) {
            for (Map.Entry<String, Path> file : files.entrySet()) {
                Path target = Path.of(writer.getPath(), file.getKey());
                fileSystem.createDirectories(Objects.requireNonNull(target.getParent()));
                linkOrMove(file.getValue(), target);
            }
            validate(() -> stateMachine.checkSnapshot(Path.of(writer.getPath())));
            writer.writeMetadata(meta);
        }
    }

    /** A link keeps the download, which saves fetching it again if the leader's next snapshot is needed too. */
    private void linkOrMove(Path download, Path target) throws IOException {
        try {
            fileSystem.link(target, download);
        } catch (IOException e) {
            LOG.debug("cannot create a hard link; moving the downloaded file: {}", e.toString());
            fileSystem.rename(download, target);
        }
    }

    @FunctionalInterface
    private interface Check {
        void run() throws IOException;
    }

    private void validate(Check check) throws IOException {
        try {
            check.run();
        } catch (IOException | RuntimeException e) {
            incoming.clear();
            throw new IOException(
                    "cannot use the snapshot: it is damaged on the leader's disk or the local one: " + e.getMessage(),
                    e);
        }
    }

    /**
     * One attempt to download the leader's snapshot, on its own thread. After a failure the leader offers a snapshot
     * again, and the next attempt resumes from the {@link IncomingFiles}.
     */
    private final class Download extends SnapshotCopier {
        private final RemoteSnapshot remote;
        private final CountDownLatch canceled = new CountDownLatch(1);
        private final Thread thread = Thread.ofPlatform()
                .daemon()
                .name("nightjar-snapshot-fetch")
                .uncaughtExceptionHandler(Supervisor.current())
                .unstarted(this::run);

        Download(RemoteSnapshot remote) {
            this.remote = remote;
        }

        @Override
        public void start() {
            setError(RaftError.EBUSY, "the snapshot download is incomplete"); // EIO would stop the node
            thread.start();
        }

        private void run() {
            try {
                downloadAndInstall();
                reset();
            } catch (CancellationException e) {
                LOG.atInfo()
                        .addKeyValue("remote-peer-id", remote.leader().toString())
                        .log("stopped receiving database snapshot");
            } catch (RemoteSnapshot.UnavailableException e) {
                backOff(e.getMessage(), TRANSIENT_FAILURE_DELAY);
            } catch (IOException | RuntimeException e) {
                backOff(e.toString(), PERSISTENT_FAILURE_DELAY);
            }
        }

        private void downloadAndInstall() throws IOException {
            LocalSnapshotMetaTable table = remote.readMetadata();
            List<RemoteFile> files = remote.files(table);
            long missingBytes = incoming.prepare(files);
            LOG.atInfo()
                    .addKeyValue("remote-peer-id", remote.leader().toString())
                    .addKeyValue("incoming-snapshot-index", table.getMeta().getLastIncludedIndex())
                    .addKeyValue(
                            "bytes", files.stream().mapToLong(RemoteFile::bytes).sum())
                    .addKeyValue("missing-bytes", missingBytes)
                    .log("receiving database snapshot");
            Map<String, Path> localFiles = new HashMap<>();
            for (RemoteFile file : files) {
                localFiles.put(
                        file.name(),
                        incoming.download(
                                file,
                                remote,
                                path -> validate(() -> stateMachine.checkSnapshotFile(file.name(), path))));
            }
            install(table.getMeta(), localFiles);
        }

        private void backOff(@Nullable String error, Duration delay) {
            LOG.atWarn()
                    .addKeyValue("remote-peer-id", remote.leader().toString())
                    .addKeyValue("error", error)
                    .log("failed to receive database snapshot");
            try {
                var _ = canceled.await(delay.toMillis(), TimeUnit.MILLISECONDS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }

        @Override
        public void cancel() {
            canceled.countDown();
            remote.cancel();
        }

        @Override
        public void join() throws InterruptedException {
            thread.join();
        }

        /** Opens the installed snapshot. Called once, after {@link #join}. */
        @Override
        public @Nullable SnapshotReader getReader() {
            if (!isOk()) {
                return null;
            }
            SnapshotReader reader = open();
            downloaded.set(reader);
            return reader;
        }

        @Override
        public void close() {
            // JRaft has joined the thread, which leaves nothing open.
        }
    }

    /** An unfinished snapshot. Closing it makes it the latest one if it is complete, and otherwise deletes it. */
    private final class Writer extends LocalSnapshotWriter {

        private final Path temporary;

        /** 0 until the metadata is durable. */
        private volatile long index;

        Writer(Path temporary) {
            super(temporary.toString(), null, new RaftOptions());
            this.temporary = temporary;
        }

        void writeMetadata(SnapshotMeta meta) throws IOException {
            SnapshotFiles.writeMetadata(fileSystem, temporary, meta);
            index = meta.getLastIncludedIndex();
        }

        @Override
        public void close(boolean keepDataOnError) throws IOException {
            if (!isOk() || index <= latestIndex) {
                deleteQuietly(temporary, false);
                return;
            }
            Path target = SnapshotFiles.path(directory, index);
            discard(target); // left by an attempt whose last sync failed
            fileSystem.rename(temporary, target);
            fileSystem.syncDirectory(directory);
            setLatest(index);
        }
    }
}
