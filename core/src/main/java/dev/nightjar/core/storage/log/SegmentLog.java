/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage.log;

import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.core.storage.CorruptStoreException;
import dev.nightjar.core.storage.Frame;
import dev.nightjar.core.storage.FrameInfo;
import dev.nightjar.core.storage.ImageReader;
import dev.nightjar.core.storage.ImageWriter;
import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.RecordStore.PendingCheckpoint;
import dev.nightjar.core.storage.log.LogSync.Tail;
import dev.nightjar.core.storage.segment.ScrubPass;
import dev.nightjar.core.storage.segment.Segment;
import dev.nightjar.core.storage.segment.SegmentHeader;
import dev.nightjar.core.storage.segment.SegmentSet;
import dev.nightjar.core.storage.segment.SegmentTable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A {@link RecordStore} in append-only segment files. The apply thread appends; any thread reads; the executor handed
 * in syncs what has been appended.
 *
 * <p>The newest segment is <i>active</i>: frames are written at its end, into room that has been made a little ahead of
 * them. When a frame is begun and the active segment has reached the target, the log <i>rolls</i>: a new segment
 * becomes active and the old one is sealed (cut to its length, synced, closed) in the background. So a frame never
 * spans two segments, and one that is larger than the target still has its place.
 *
 * <p>Whatever was not synced may be lost by a crash of the machine; {@link Recovery} says how it is told from damage.
 */
public final class SegmentLog implements RecordStore {

    /** Large enough that files stay few, small enough that a dead one is soon found. */
    public static final long SEGMENT_BYTES = 64L << 20;

    private final Options options;
    private final StoreDirectory directory;
    private final Frame frame = new Frame();
    private final SegmentSet segments;
    private final LogSync syncs;
    private volatile Tail tail;
    /** Where the newest complete rewriting of the rows began, 0 if there was none; rows before it are void. */
    private final AtomicLong resetPlace = new AtomicLong();

    /**
     * Where the newest rewriting began. If its file is packed before it is complete, the place is gone: then rows stay
     * until the next one.
     */
    private long rowsBegunPlace;

    /** Keeps a merge from replacing segments while a checkpoint links them, without waiting for a running sync. */
    private final Object fileNamesLock = new Object();

    private final CompletableFuture<CorruptStoreException> corruption;
    private @Nullable ScrubPass scrub;
    private final Packing packing;
    private final Images images;
    /** What the log was opened with; null later, or if there was none. */
    private @Nullable ImageReader image;

    private boolean appended;

    /** Whether another log of the same directory counts, and not this one. Apply thread. */
    private boolean isBeside;

    /**
     * @param files the file system
     * @param directory the store's directory
     * @param segmentBytes size at which a segment is sealed; {@link #SEGMENT_BYTES} but in tests
     * @param freshStoreId random number that names the log if it has to be created
     * @param background runs the fsyncs, and reads files at the start beside the caller
     */
    public record Options(
            FileSystem files, Path directory, long segmentBytes, long freshStoreId, Executor background) {}

    private SegmentLog(
            Options options,
            StoreDirectory directory,
            Path data,
            Recovery.Result recovered,
            @Nullable ImageReader image,
            CompletableFuture<CorruptStoreException> corruption) {
        this.corruption = corruption;
        this.options = options;
        this.directory = directory;
        this.segments = new SegmentSet(
                options.files,
                data,
                recovered.segments(),
                recovered.nextFileId(),
                options.background,
                this::reportCorruption);
        Segment active = recovered.segments().getLast();
        this.tail = Tail.of(active, recovered.last());
        this.syncs = new LogSync(segments, () -> tail, options.background);
        this.images = new Images(options.files, data);
        this.packing = new Packing(options.segmentBytes, segments, images, syncs, resetPlace, this::install);
        if (image != null) {
            this.image = image;
            images.opened(image);
        }
    }

    /**
     * Opens the log of a directory and locks it; an empty or missing directory becomes a fresh log.
     *
     * @throws CorruptStoreException if a file holds something else than what was written
     * @throws IOException also if another process has the directory, or a newer version has written it
     */
    public static SegmentLog open(Options options) throws IOException {
        StoreDirectory directory = StoreDirectory.open(options.files, options.directory);
        boolean opened = false;
        try {
            Path data = directory.data();
            if (data == null) {
                data = directory.createNext();
                Segment.create(options.files, data, SegmentHeader.first(options.freshStoreId))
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

    /** Opens the log of a data directory. */
    private static SegmentLog open(
            Options options, StoreDirectory directory, Path data, CompletableFuture<CorruptStoreException> corruption)
            throws IOException {
        FileSystem files = options.files;
        Recovery.Result recovered = null;
        ImageReader image = null;
        boolean opened = false;
        try {
            image = Images.open(files, data);
            recovered = Recovery.recover(files, data, image, options.background);
            SegmentLog log =
                    new SegmentLog(options, directory, data, recovered, Images.fitting(image, recovered), corruption);
            log.syncs.secure();
            log.tail.segment().growTo(options.segmentBytes);
            opened = true;
            return log;
        } finally {
            if (!opened) {
                try (ImageReader _ = image) {
                    if (recovered != null) {
                        recovered.close();
                    }
                }
            }
        }
    }

    /**
     * Replaces the log of a directory (not open now) by that of a checkpoint, after checking every byte of the
     * checkpoint. The files are shared by hard links. A crash leaves either the old or the new log.
     */
    public static void restore(Options options, Path checkpoint) throws IOException {
        try (StoreDirectory directory = StoreDirectory.open(options.files, options.directory)) {
            directory.switchTo(Checkpoint.unpack(options.files, checkpoint, directory));
        }
    }

    // ---- any thread

    @Override
    public Snapshot snapshot() {
        return acquire();
    }

    private SegmentTable acquire() {
        syncs.requireRunning();
        return segments.acquire();
    }

    SegmentTable table() {
        syncs.requireRunning();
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
    public long removedBytes() {
        return segments.removedBytes();
    }

    @Override
    public long sync() throws IOException {
        return syncs.sync();
    }

    @Override
    public CompletableFuture<CorruptStoreException> corruption() {
        return corruption;
    }

    /** The marker is written first, as the process may end once the future completes. */
    private void reportCorruption(CorruptStoreException finding) {
        synchronized (corruption) {
            if (!corruption.isDone()) {
                Recovery.writeCorruptionMarker(options.files, segments.data(), finding, syncs.position());
                corruption.complete(finding);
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
    public long release(long place) {
        try (SegmentTable table = acquire()) {
            return table.release(place);
        }
    }

    @Override
    public boolean packStep(Owner owner) throws IOException {
        syncs.requireRunning();
        return packing.step(owner);
    }

    /** Gives a complete packed file its name and lets it take the place of the segments that it was made of. */
    private void install(Segment packed, List<Segment> run) throws IOException {
        syncs.lock.lock();
        try {
            syncs.requireRunning();
            synchronized (fileNamesLock) {
                segments.install(packed, run);
            }
        } finally {
            syncs.lock.unlock();
        }
    }

    @Override
    public boolean isPacking() {
        return packing.isUnderWay();
    }

    @Override
    public void settle(Owner owner) throws IOException {
        packing.settle(owner);
    }

    @Override
    public boolean isImageDue() {
        return !syncs.hasStopped() && bytesBehindImage() >= images.worthBytes(options.segmentBytes);
    }

    @Override
    public long bytesBehindImage() {
        return images.bytesBehind(table());
    }

    @Override
    public ImageWriter beginImage(long forgottenRevision) throws IOException {
        Tail now = tail;
        try (SegmentTable table = acquire()) {
            return images.begin(table, now, forgottenRevision, resetPlace.get(), syncs);
        }
    }

    @Override
    public void checkpoint(Path target) throws IOException {
        beginCheckpoint(target).complete();
    }

    @Override
    public PendingCheckpoint beginCheckpoint(Path target) throws IOException {
        Checkpoint checkpoint;
        synchronized (fileNamesLock) {
            checkpoint = Checkpoint.link(options.files, table(), images, target);
        }
        return () -> {
            // Seals the linked segments. The active one has to be durable too: else a crash would make one of them
            // active again.
            sync();
            checkpoint.complete(options.files, target);
        };
    }

    // ---- before the first begin

    @Override
    public @Nullable ImageReader image() {
        return image;
    }

    @Override
    public void rejectImage(CorruptStoreException cause) {
        image = null;
        images.rejected(cause);
    }

    @Override
    public void replay(Replay visitor) {
        ImageReader loaded = image;
        image = null;
        new LogReplay(segments.table(), loaded == null ? null : loaded.head(), visitor, resetPlace).run();
        tail = Tail.of(tail.segment(), tail.info());
    }

    @Override
    public long changeBytesInUse() {
        return segments.table().changeBytesInUse();
    }

    // ---- apply thread

    @Override
    public Frame begin() {
        syncs.requireRunning();
        if (tail.end() >= options.segmentBytes) {
            rollAndSync();
        }
        frame.reset(tail.place());
        return frame;
    }

    @Override
    public void append(Frame written, FrameInfo info) {
        syncs.requireRunning();
        Tail before = tail;
        if (written.base() != before.place()) {
            throw new IllegalStateException("the frame was begun elsewhere");
        }
        ByteBuffer sealed =
                written.seal(info, syncs.position(), before.segment().header().storeId());
        // Nothing counts before all is written, so it may be tried again from the start.
        withRoom("write", () -> before.segment().append(sealed.duplicate(), info, written.rowBytes()));
        appended = true;
        tail = Tail.of(before.segment(), info);
        if (written.rowsBegunPlace() != 0) {
            rowsBegunPlace = written.rowsBegunPlace();
        }
        if (written.resetsRows()) {
            resetPlace.set(rowsBegunPlace); // after the tail, so that whoever sees it syncs what it rests on
        }
        int bytes = sealed.remaining();
        written.release();
        syncs.appended(bytes);
    }

    /** Runs a step that the disk must have room for. */
    private void withRoom(String what, Step step) {
        while (true) {
            try {
                step.run();
                return;
            } catch (IOException e) {
                if (!options.files.reclaimSpace(e)) {
                    throw syncs.failed(what, e);
                }
            }
        }
    }

    /** A step of the apply thread that leaves nothing behind if it fails. */
    private interface Step {
        void run() throws IOException;
    }

    private void rollAndSync() {
        withRoom("segment creation", this::roll);
        syncs.syncSoon();
    }

    /** Makes a new segment active. */
    private void roll() throws IOException {
        Tail full = tail;
        SegmentHeader header =
                SegmentHeader.after(full.segment(), segments.takeFileId(), full.info(), syncs.position());
        segments.remap(full.segment());
        Segment next = segments.add(header, options.segmentBytes);
        tail = Tail.of(next, full.info());
    }

    @Override
    public void cut() {
        syncs.requireRunning();
        if (tail.segment().isEmpty() && segments.table().count() == 1) {
            append(begin(), tail.info());
        }
        if (!tail.segment().isEmpty()) {
            rollAndSync();
        }
    }

    @Override
    public SegmentLog openLater(Path checkpoint) throws IOException {
        syncs.requireRunning();
        Path data = Checkpoint.unpack(options.files, checkpoint, directory);
        SegmentLog later = null;
        try {
            later = open(options, directory, data, corruption);
            later.isBeside = true;
            return later;
        } finally {
            if (later == null) {
                directory.removeLeftOver(data);
            }
        }
    }

    @Override
    public void replaceBy(RecordStore later) {
        SegmentLog next = (SegmentLog) later;
        syncs.lock.lock();
        try {
            syncs.requireRunning();
            packing.abandon();
            directory.switchTo(next.segments.data());
            next.isBeside = false;
            syncs.end();
            segments.closeFiles();
        } catch (IOException e) {
            throw syncs.failed("the change to a snapshot", e);
        } finally {
            syncs.lock.unlock();
        }
    }

    /** Syncs, says so in a last frame, and lets go of the files. */
    @Override
    public void close() throws IOException {
        if (isBeside) {
            discard();
            directory.removeLeftOver(segments.data());
            return;
        }
        syncs.lock.lock();
        try (directory) {
            if (!syncs.hasStopped()) {
                closeCleanly();
            }
        } finally {
            syncs.stop(new IOException("the store is closed"));
            syncs.lock.unlock();
            try {
                packing.abandon();
            } finally {
                discard();
            }
        }
    }

    @Override
    public void discard() throws IOException {
        try (ImageReader _ = image) {
            segments.close();
        }
    }

    private void closeCleanly() throws IOException {
        if (appended) {
            syncs.upTo(tail);
            // Without this frame nothing would say that the ones before it were durable.
            append(begin(), tail.info());
        }
        syncs.upTo(tail);
        tail.segment().seal();
    }
}
