/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.storage.Backlog;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.Frame;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.IndexSnapshotReader;
import dev.nightjar.mvcc.storage.IndexSnapshotWriter;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.RecordStore.PendingCheckpoint;
import dev.nightjar.mvcc.storage.engine.LogSyncer.Tail;
import dev.nightjar.mvcc.storage.segment.ScrubPass;
import dev.nightjar.mvcc.storage.segment.Segment;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import dev.nightjar.mvcc.storage.segment.SegmentSet;
import dev.nightjar.mvcc.storage.segment.SegmentTable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A {@link RecordStore} in append-only segment files. The apply thread appends, any thread may read, and a background
 * executor syncs.
 *
 * <p>Frames are appended to the newest, <i>active</i> segment. If it has reached the target size when a frame begins,
 * the log <i>rolls</i>: a new segment becomes active, and the old one is sealed (trimmed, synced and closed) in the
 * background. A frame therefore never spans segments, and may exceed the target size.
 *
 * <p>Power loss can drop unsynced frames; see {@link Recovery}.
 */
public final class SegmentLog implements RecordStore {

    /** Large enough to keep the file count low, small enough for garbage to be reclaimed soon. */
    public static final long SEGMENT_BYTES = 64L << 20;

    private static final long MIN_SEGMENT_BYTES = 64 << 10;
    private static final int SEGMENTS_PER_QUOTA = 32;

    private static final Logger LOG = LoggerFactory.getLogger(SegmentLog.class);

    private final Options options;
    private final StoreDirectory directory;
    private final Frame frame;
    private final SegmentSet segments;
    private final LogSyncer syncer;
    private volatile Tail tail;
    /** Start address of the last complete rewrite of the rows, or 0. Earlier rows are obsolete. */
    private final AtomicLong liveRowsAddress = new AtomicLong();

    /**
     * Start address of the latest rewrite. If its segment is merged before the rewrite completes, the old rows stay
     * until the next one.
     */
    private long rewriteStartAddress;

    /** Keeps a merge from replacing segments while a checkpoint links them, without waiting for a running sync. */
    private final Object fileNamesLock = new Object();

    @GuardedBy("fileNamesLock")
    private boolean linkFailureLogged;

    private final CompletableFuture<CorruptStoreException> corruption;
    private @Nullable ScrubPass scrub;
    private final SegmentMerger merger;
    private final IndexSnapshotManager indexSnapshots;
    /** The index snapshot found at startup, until it is replayed or rejected. */
    private @Nullable IndexSnapshotReader indexSnapshot;

    private boolean appended;

    /** Stays set if an error ends a write, after which the files may not match {@link #tail}. */
    private boolean stepUnfinished;

    /** Whether this log came from {@link #openReplacement} and is not yet current. Confined to the apply thread. */
    private boolean isPendingReplacement;

    /** Whether this log was replaced, but its files cannot be deleted while they are mapped. */
    private volatile boolean deleteOnDiscard;

    /**
     * Settings of a log.
     *
     * @param directory the store's directory
     * @param segmentBytes target segment size, normally {@link #SEGMENT_BYTES}
     * @param newStoreId random ID to use if the log has to be created
     * @param background runs fsyncs, unmapping and parallel recovery scans
     * @param nativeFrameBytes a larger frame or replaced index is backed by a temporary file; also limits the queue of
     *     dropped changes
     */
    public record Options(
            FileSystem files,
            Path directory,
            long segmentBytes,
            long newStoreId,
            Executor background,
            long nativeFrameBytes) {
        /** Fits the smallest supported memory limit. */
        private static final long DEFAULT_NATIVE_FRAME_BYTES = 8 << 20;

        public Options(FileSystem files, Path directory, long segmentBytes, long newStoreId, Executor background) {
            this(files, directory, segmentBytes, newStoreId, background, DEFAULT_NATIVE_FRAME_BYTES);
        }
    }

    private SegmentLog(
            Options options,
            StoreDirectory directory,
            Path data,
            Recovery.Result recovered,
            @Nullable IndexSnapshotReader indexSnapshot,
            CompletableFuture<CorruptStoreException> corruption) {
        this.corruption = corruption;
        this.options = options;
        this.directory = directory;
        this.frame = newFrame(options, "append.tmp");
        this.segments = new SegmentSet(
                options.files,
                data,
                recovered.segments(),
                recovered.nextFileId(),
                options.background,
                this::reportCorruption);
        Segment active = recovered.segments().getLast();
        this.tail = Tail.of(active, recovered.last());
        this.syncer = new LogSyncer(segments, () -> tail, options.background);
        this.indexSnapshots = new IndexSnapshotManager(options.files, data);
        this.merger = new SegmentMerger(
                options.segmentBytes,
                segments,
                indexSnapshots,
                syncer,
                liveRowsAddress,
                this::install,
                newFrame(options, "merge.tmp"));
        if (indexSnapshot != null) {
            this.indexSnapshot = indexSnapshot;
            indexSnapshots.onOpened(indexSnapshot);
        }
    }

    /**
     * Locks a directory and opens its log, creating one if the directory is empty or missing.
     *
     * @throws CorruptStoreException if a file is corrupt
     * @throws IOException if another process holds the lock, or the files have a newer format
     */
    public static SegmentLog open(Options options) throws IOException {
        StoreDirectory directory = StoreDirectory.open(options.files, options.directory);
        boolean opened = false;
        try {
            Path data = directory.data();
            if (data == null) {
                data = directory.createNext();
                Segment.create(options.files, data, SegmentHeader.first(options.newStoreId))
                        .seal();
                directory.switchTo(data);
            }
            SegmentLog log = open(options, directory, data, new CompletableFuture<>());
            opened = true;
            return log;
        } finally {
            if (!opened) {
                directory.close();
            }
        }
    }

    private static SegmentLog open(
            Options options, StoreDirectory directory, Path data, CompletableFuture<CorruptStoreException> corruption)
            throws IOException {
        FileSystem files = options.files;
        Recovery.Result recovered = null;
        IndexSnapshotReader indexSnapshot = null;
        boolean opened = false;
        try {
            indexSnapshot = IndexSnapshotManager.open(files, data);
            recovered = Recovery.recover(files, data, indexSnapshot, options.background);
            SegmentLog log = new SegmentLog(
                    options,
                    directory,
                    data,
                    recovered,
                    IndexSnapshotManager.keepIfMatching(indexSnapshot, recovered),
                    corruption);
            log.syncer.syncRecovered();
            log.tail.segment().preallocateUpTo(options.segmentBytes);
            opened = true;
            return log;
        } finally {
            if (!opened) {
                try (IndexSnapshotReader _ = indexSnapshot) {
                    if (recovered != null) {
                        recovered.close();
                    }
                }
            }
        }
    }

    /** Verifies a checkpoint and atomically replaces a closed log with its content. */
    public static void restore(Options options, Path checkpoint) throws IOException {
        Checkpoint.check(options.files, checkpoint);
        try (StoreDirectory directory = StoreDirectory.open(options.files, options.directory)) {
            directory.switchTo(Checkpoint.linkInto(options.files, checkpoint, directory));
            directory.deleteStale();
        }
    }

    /** Returns the segment size for a quota, so that the active segment, which cannot be merged, is a small part of it. */
    public static long segmentBytesFor(long quotaBytes) {
        return Math.clamp(quotaBytes / SEGMENTS_PER_QUOTA, MIN_SEGMENT_BYTES, SEGMENT_BYTES);
    }

    /** Returns whether a log creates an entry of this name in {@link Options#directory}. */
    public static boolean isOwnName(String name) {
        return StoreDirectory.isOwnName(name);
    }

    // ---- any thread

    @Override
    public Snapshot snapshot() {
        return acquire();
    }

    private SegmentTable acquire() {
        syncer.checkNotFailed();
        return segments.acquire();
    }

    private SegmentTable table() {
        syncer.checkNotFailed();
        return segments.table();
    }

    @Override
    public FrameInfo last() {
        return tail.info();
    }

    @Override
    public long sizeBytes() {
        return segments.table().sizeBytes();
    }

    @Override
    public long bytesBetween(long fromRevision, long toRevision) {
        SegmentTable table = segments.table();
        return table.bytesBefore(toRevision) - table.bytesBefore(fromRevision);
    }

    @Override
    public long deletedBytes() {
        return segments.deletedBytes();
    }

    @Override
    public Backlog backlog() {
        return segments.backlog();
    }

    @Override
    public long sync() throws IOException {
        return syncer.sync();
    }

    @Override
    public CompletableFuture<CorruptStoreException> corruption() {
        return corruption;
    }

    /** The marker is written first, as the process may end once the future completes. */
    private void reportCorruption(CorruptStoreException cause) {
        synchronized (corruption) {
            if (!corruption.isDone()) {
                Recovery.writeCorruptionMarker(options.files, segments.dataDirectory(), cause, syncer.position());
                corruption.complete(cause);
            }
        }
    }

    // ---- maintenance

    @Override
    public int scrubStep() throws IOException {
        ScrubPass pass = scrub == null ? new ScrubPass(options.files, table()) : scrub;
        scrub = null;
        int bytes = pass.step(table());
        if (bytes > 0) {
            scrub = pass;
        }
        return bytes;
    }

    @Override
    public void unloadIdleFiles() {
        try (SegmentTable table = acquire()) {
            table.segments().forEach(Segment::unloadIfIdle);
        }
    }

    @Override
    public void drop(long address) {
        segments.releases().add(table(), address);
    }

    @Override
    public long releaseQueueBytes() {
        return segments.releases().heapBytes();
    }

    @Override
    public boolean isReleaseQueueFull() {
        return releaseQueueBytes() > options.nativeFrameBytes;
    }

    @Override
    public boolean releaseStep(long endRevision, LongConsumer onReleased) {
        try (SegmentTable _ = acquire()) {
            return segments.releases().step(endRevision, onReleased.andThen(indexSnapshots::onReleased));
        }
    }

    @Override
    public boolean mergeStep(MergeIndex index) throws IOException {
        syncer.checkNotFailed();
        return merger.step(index);
    }

    /** Renames a complete merged segment and replaces its source segments with it. */
    private void install(Segment merged, List<Segment> sources) throws IOException {
        syncer.lock.lock();
        try {
            syncer.checkNotFailed();
            synchronized (fileNamesLock) {
                segments.install(merged, sources);
            }
        } finally {
            syncer.lock.unlock();
        }
    }

    @Override
    public boolean isMerging() {
        return merger.isRunning();
    }

    @Override
    public void finishOrAbortMerge(MergeIndex index) throws IOException {
        merger.finishOrAbort(index);
    }

    @Override
    public boolean isIndexSnapshotDue() {
        return !syncer.hasFailed()
                && bytesSinceIndexSnapshot() >= indexSnapshots.dueAfterBytes(options.segmentBytes)
                && indexSnapshots.leavesFree(options.segmentBytes);
    }

    @Override
    public long bytesSinceIndexSnapshot() {
        return indexSnapshots.bytesSince(table());
    }

    @Override
    public IndexSnapshotWriter beginIndexSnapshot(long indexCompactedRevision) throws IOException {
        Tail currentTail = tail;
        try (SegmentTable table = acquire()) {
            return indexSnapshots.begin(table, currentTail, indexCompactedRevision, liveRowsAddress.get(), syncer);
        }
    }

    @Override
    public PendingCheckpoint beginCheckpoint(Path target) {
        synchronized (fileNamesLock) {
            CheckpointWriter writer = new CheckpointWriter(options.files, acquire(), indexSnapshots, syncer, target);
            IOException linkFailure = writer.linkFailure();
            if (linkFailure != null && !linkFailureLogged && !FileErrors.isOutOfSpace(linkFailure)) {
                linkFailureLogged = true;
                LOG.atWarn()
                        .addKeyValue("error", linkFailure.toString())
                        .log(
                                "cannot create hard links; Raft snapshots are copies of the store and need more disk space");
            }
            return writer;
        }
    }

    private static Frame newFrame(Options options, String temporaryFile) {
        return new Frame(
                new FrameAllocator(options.files, options.directory, temporaryFile, options.nativeFrameBytes),
                options.nativeFrameBytes / 2);
    }

    // ---- startup, before the first frame

    @Override
    public @Nullable IndexSnapshotReader indexSnapshot() {
        return indexSnapshot;
    }

    @Override
    public void rejectIndexSnapshot(CorruptStoreException cause) {
        indexSnapshot = null;
        indexSnapshots.onRejected(cause);
    }

    @Override
    public void replay(ReplayVisitor visitor) {
        IndexSnapshotReader loaded = indexSnapshot;
        indexSnapshot = null;
        new LogReplay(segments.table(), loaded == null ? null : loaded.header(), visitor, liveRowsAddress).run();
        tail = Tail.of(tail.segment(), tail.info());
    }

    @Override
    public long changeBytesInUse() {
        return segments.table().changeBytesInUse();
    }

    // ---- apply thread

    @Override
    public Frame begin() {
        syncer.checkNotFailed();
        if (tail.end() >= options.segmentBytes) {
            rollAndSync();
        }
        frame.reset(tail.address());
        return frame;
    }

    @Override
    public void append(Frame written, FrameInfo info) {
        syncer.checkNotFailed();
        Tail before = tail;
        if (written.base() != before.address()) {
            throw new IllegalStateException("the frame does not start at the end of the log");
        }
        ByteBuffer sealed =
                written.seal(info, syncer.position(), before.segment().header().storeId());
        // A failed append publishes nothing, so it can be retried from the start.
        runWithRetry("write", () -> {
            before.segment().append(sealed.duplicate(), info, written.rowBytes());
            tail = Tail.of(before.segment(), info);
        });
        appended = true;
        if (written.rewriteStartAddress() != 0) {
            rewriteStartAddress = written.rewriteStartAddress();
        }
        if (written.endsRewrite()) {
            // Set after the tail, so that a merge that sees it also syncs the rewritten rows.
            liveRowsAddress.set(rewriteStartAddress);
        }
        int bytes = sealed.remaining();
        written.release();
        syncer.onAppend(bytes);
    }

    /** Runs a step, retrying while disk space can be reclaimed. Any other failure fails the log. */
    private void runWithRetry(String operation, Step step) {
        while (true) {
            try {
                stepUnfinished = true;
                step.run();
                stepUnfinished = false;
                return;
            } catch (IOException e) {
                if (!options.files.reclaimSpace(e)) {
                    throw syncer.fail(operation, e);
                }
            }
        }
    }

    /** An operation that can be retried after a failure. */
    private interface Step {
        void run() throws IOException;
    }

    private void rollAndSync() {
        runWithRetry("segment creation", this::roll);
        syncer.requestSync();
    }

    private void roll() throws IOException {
        Tail full = tail;
        SegmentHeader header =
                SegmentHeader.after(full.segment(), segments.allocateFileId(), full.info(), syncer.position());
        segments.remap(full.segment());
        Segment next = segments.add(header, options.segmentBytes);
        tail = Tail.of(next, full.info());
    }

    @Override
    public void rollSegment() {
        syncer.checkNotFailed();
        if (tail.segment().isEmpty() && segments.table().count() == 1) {
            append(begin(), tail.info());
        }
        if (!tail.segment().isEmpty()) {
            rollAndSync();
        }
    }

    @Override
    public @Nullable MemorySegment allocateFileBacked(Arena arena, long bytes) {
        return new FrameAllocator(options.files, options.directory, "spill.tmp", options.nativeFrameBytes)
                .allocateFileBacked(arena, bytes, bytes + options.segmentBytes);
    }

    @Override
    public SegmentLog openReplacement(Path checkpoint) throws IOException {
        syncer.checkNotFailed();
        Path data = Checkpoint.linkInto(options.files, checkpoint, directory);
        SegmentLog replacement = null;
        try {
            replacement = open(options, directory, data, corruption);
            replacement.isPendingReplacement = true;
            return replacement;
        } finally {
            if (replacement == null) {
                directory.deleteStale(data);
            }
        }
    }

    @Override
    public void replaceWith(RecordStore replacement) {
        SegmentLog next = (SegmentLog) replacement;
        syncer.lock.lock();
        try {
            syncer.checkNotFailed();
            merger.abort();
            directory.switchTo(next.segments.dataDirectory());
            next.isPendingReplacement = false;
            syncer.markReplaced();
            frame.shrink(); // readers may keep this log for a long time
            segments.closeFiles();
            if (options.files.locksMappedFiles()) {
                deleteOnDiscard = true;
            } else {
                directory.deleteStale(segments.dataDirectory());
            }
        } catch (IOException e) {
            throw syncer.fail("snapshot install", e);
        } finally {
            syncer.lock.unlock();
        }
    }

    @Override
    public void close() throws IOException {
        if (isPendingReplacement) {
            discard();
            directory.deleteStale(segments.dataDirectory());
            return;
        }
        syncer.lock.lock();
        try (directory) {
            if (!syncer.hasFailed() && !stepUnfinished) {
                closeCleanly();
            }
        } finally {
            syncer.markFailed(new IOException("the store is closed"));
            syncer.lock.unlock();
            try {
                merger.abort();
            } finally {
                discard();
            }
        }
    }

    @Override
    public void discard() throws IOException {
        try (IndexSnapshotReader _ = indexSnapshot) {
            segments.close();
        }
        if (deleteOnDiscard) {
            deleteOnDiscard = false;
            directory.deleteStale(segments.dataDirectory());
        }
    }

    @GuardedBy("syncer.lock")
    private void closeCleanly() throws IOException {
        if (appended) {
            syncer.syncUpTo(tail);
            // This empty frame records that the earlier ones are durable.
            append(begin(), tail.info());
        }
        syncer.syncUpTo(tail);
        tail.segment().seal();
    }
}
