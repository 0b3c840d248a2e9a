/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.storage;

import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.option.SnapshotCopierOptions;
import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotCopier;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotMetaTable;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotStorage;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotWriter;
import com.alipay.sofa.jraft.util.Utils;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.common.fs.OwnerOnlyFiles;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.jraft.storage.IncomingFiles.RemoteFile;
import dev.nightjar.consensus.log.StateFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * JRaft's snapshot storage, with workarounds for the following JRaft behavior:
 *
 * <ul>
 *   <li>It stops the node if it cannot create a snapshot or write its metadata, for example on a full disk. Here only
 *       the snapshot fails.
 *   <li>Its copier restarts every download from the beginning, ignores failed fsyncs, and stops the node if the leader
 *       cannot read a file. {@link Download} replaces it.
 *   <li>It never closes the reader of a downloaded snapshot, which keeps that snapshot on disk until the next restart.
 *   <li>It creates directories and metadata files with the process's umask. {@link Writer} creates them first, for the
 *       owner only.
 *   <li>It does not start if it cannot parse a name that begins like a snapshot's, or cannot delete an obsolete
 *       snapshot. {@link #init} renames those first.
 * </ul>
 *
 * <p>Thread-safe, given that JRaft saves, downloads or loads one snapshot at a time.
 */
public final class SnapshotDirectory extends LocalSnapshotStorage {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotDirectory.class);

    /** JRaft's name for an unfinished snapshot, which it deletes on startup. */
    private static final String TEMP_DIRECTORY = "temp";

    /** Hides a file from JRaft. */
    private static final String IGNORED_PREFIX = "ignored-";

    /** Delays the report of a failed download, because the leader retries immediately. */
    private static final Duration TRANSIENT_FAILURE_DELAY = Duration.ofSeconds(1);

    /** The delay for failures such as a full disk or a corrupt file. A leader change cuts it short. */
    private static final Duration PERSISTENT_FAILURE_DELAY = Duration.ofSeconds(10);

    private final Path directory;
    private final FileSystem fileSystem;
    private final RaftOptions raftOptions;
    private final Transport transport;
    private final LongSupplier nanoClock;
    private final IncomingFiles incoming;
    private final StateMachine stateMachine;

    /** The reader of the last downloaded snapshot, which is closed when the next snapshot is created. */
    private final AtomicReference<@Nullable SnapshotReader> downloaded = new AtomicReference<>();

    /** @param stateMachine validates downloaded snapshots */
    public SnapshotDirectory(
            ConsensusConfig config, RaftOptions raftOptions, Transport transport, StateMachine stateMachine) {
        super(config.snapshotDirectory().toString(), null, raftOptions);
        this.directory = config.snapshotDirectory();
        this.fileSystem = config.environment().fileSystem();
        this.raftOptions = raftOptions;
        this.transport = transport;
        this.stateMachine = stateMachine;
        this.nanoClock = config.environment().nanoClock();
        this.incoming = new IncomingFiles(directory, config.fsync());
    }

    /** Completes the snapshot with which a new cluster starts, whose files are already in {@code snapshot}. */
    public static void writeInitialMetadata(Path snapshot, SnapshotMeta meta) throws IOException {
        writeMetadata(new Writer(snapshot, null, new RaftOptions()), meta);
        FileSystem.real().syncDirectory(snapshot);
    }

    /**
     * Syncs a new snapshot's directories and writes its metadata, including the list of files. If this were left to
     * JRaft, a failure would either stop the node or go unnoticed.
     */
    public static void writeMetadata(SnapshotWriter writer, SnapshotMeta meta) throws IOException {
        Path snapshot = Path.of(writer.getPath());
        try (Stream<Path> paths = Files.walk(snapshot)) {
            for (Path path : paths.toList()) {
                if (Files.isDirectory(path)) {
                    FileSystem.real().syncDirectory(path);
                } else if (!Files.isHidden(path) // left by other software, such as .DS_Store
                        && !writer.addFile(snapshot.relativize(path).toString(), SnapshotFiles.describe(path, meta))) {
                    throw new IOException("cannot add " + path + " to the snapshot");
                }
            }
        }
        if (!writer.saveMeta(meta) || !((LocalSnapshotWriter) writer).sync()) {
            throw new IOException("cannot write to " + snapshot);
        }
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
            OwnerOnlyFiles.createDirectories(directory);
            List<Path> snapshots = SnapshotFiles.list(directory);
            try (DirectoryStream<Path> entries =
                    Files.newDirectoryStream(directory, Snapshot.JRAFT_SNAPSHOT_PREFIX + "*")) {
                for (Path entry : entries) {
                    if (!snapshots.contains(entry)) {
                        setAside(entry, "the name is reserved for Raft snapshots");
                    } else if (!entry.equals(snapshots.getLast())) {
                        discard(entry);
                    }
                }
            }
            discard(directory.resolve(TEMP_DIRECTORY));
        } catch (IOException e) {
            LOG.atError().addKeyValue("error", e.toString()).log("failed to clean up the snapshot directory");
            return false;
        }
        return super.init(null);
    }

    /** Deletes an obsolete or unfinished snapshot if it exists, or renames it if that fails. */
    private static void discard(Path snapshot) throws IOException {
        if (!Files.exists(snapshot)) {
            return;
        }
        try (Stream<Path> paths = Files.walk(snapshot)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        } catch (IOException | UncheckedIOException e) {
            setAside(snapshot, "cannot delete it: " + e);
        }
    }

    private static void setAside(Path path, String reason) throws IOException {
        Path target = path;
        do {
            target = target.resolveSibling(IGNORED_PREFIX + target.getFileName());
        } while (Files.exists(target, LinkOption.NOFOLLOW_LINKS));
        Files.move(path, target);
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

    /** Opens the latest snapshot, without the warning that JRaft logs if there is none. */
    @Override
    public @Nullable SnapshotReader open() {
        return getLastSnapshotIndex() == 0 ? null : super.open();
    }

    private SnapshotWriter newWriter() throws IOException {
        Utils.closeQuietly(downloaded.getAndSet(null));
        try {
            return Writer.create(directory.resolve(TEMP_DIRECTORY), this, raftOptions);
        } catch (IOException | UncheckedIOException e) {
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

    /** Validates downloaded files and makes them the latest snapshot, under the given names. */
    private void install(SnapshotMeta meta, Map<String, Path> files) throws IOException {
        try (SnapshotWriter writer = newWriter()) {
            writer.setError(RaftError.ECANCELED, "not complete"); // makes close() delete the snapshot
            for (Map.Entry<String, Path> file : files.entrySet()) {
                Path target = Path.of(writer.getPath(), file.getKey());
                OwnerOnlyFiles.createDirectories(Objects.requireNonNull(target.getParent()));
                linkOrMove(file.getValue(), target);
            }
            validate(Path.of(writer.getPath()));
            writeMetadata(writer, meta);
            writer.reset();
        }
        if (getLastSnapshotIndex() != meta.getLastIncludedIndex()) { // close() does not throw for every failure
            throw new IOException("cannot write to " + directory);
        }
    }

    /** A link keeps the download, which saves fetching it again if the leader's next snapshot is needed too. */
    private void linkOrMove(Path download, Path target) throws IOException {
        try {
            fileSystem.link(target, download);
        } catch (IOException e) {
            LOG.debug("cannot create a hard link; moving the downloaded file: {}", e.toString());
            Files.move(download, target, StandardCopyOption.ATOMIC_MOVE);
        }
    }

    private void validate(Path snapshot) throws IOException {
        try {
            stateMachine.checkSnapshot(snapshot);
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
        private final Thread thread =
                Thread.ofPlatform().daemon().name("nightjar-snapshot-fetch").unstarted(this::run);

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
                localFiles.put(file.name(), incoming.download(file, remote));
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

    /** Writes a snapshot whose directory and metadata are accessible only to the owner. */
    static final class Writer extends LocalSnapshotWriter {
        private volatile boolean synced;

        private Writer(Path directory, @Nullable LocalSnapshotStorage storage, RaftOptions options) {
            super(directory.toString(), storage, options);
        }

        /** Starts a snapshot in a directory, deleting the remains of an unfinished one. */
        static Writer create(Path directory, LocalSnapshotStorage storage, RaftOptions options) throws IOException {
            discard(directory);
            OwnerOnlyFiles.createDirectories(directory);
            return new Writer(directory, storage, options);
        }

        /**
         * Writes the metadata only once. JRaft syncs again on close, and would stop the node if the disk were full by
         * then.
         */
        @Override
        public boolean sync() throws IOException {
            if (!synced) {
                // Create the temporary file that JRaft writes the metadata to and then renames.
                Path temporary = Path.of(getPath(), JRAFT_SNAPSHOT_META_FILE + ".tmp");
                OwnerOnlyFiles.open(temporary, StandardOpenOption.CREATE, StandardOpenOption.WRITE)
                        .close();
                synced = super.sync();
            }
            return synced;
        }
    }
}
