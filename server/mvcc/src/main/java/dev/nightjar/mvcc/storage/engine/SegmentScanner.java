/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.FileWindow;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.FrameFormat;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SealedSegment;
import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SnapshotHeader;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.segment.Segment;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import dev.nightjar.mvcc.storage.segment.SegmentName;
import java.io.IOException;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Scans the segment files for {@link Recovery} and returns the results in log order. Background threads scan ahead if
 * the file system benefits from it. Confined to the thread that opens the log.
 */
final class SegmentScanner implements AutoCloseable {

    private final FileSystem files;
    private final Path directory;
    private final List<SegmentName> names;
    private final @Nullable SnapshotHeader indexSnapshot;
    private final List<CompletableFuture<SegmentScan>> scans = new ArrayList<>();
    private final FileWindow callerWindow = new FileWindow(ByteOrder.LITTLE_ENDIAN);

    /** Index of the first file that no thread has claimed. */
    private final AtomicInteger nextUnclaimed = new AtomicInteger();

    private int next;

    /** @param background runs scans ahead of the caller; may run them late, or on the calling thread */
    SegmentScanner(
            FileSystem files,
            Path directory,
            List<SegmentName> names,
            @Nullable SnapshotHeader indexSnapshot,
            Executor background) {
        this.files = files;
        this.directory = directory;
        this.names = names;
        this.indexSnapshot = indexSnapshot;
        names.forEach(name -> scans.add(new CompletableFuture<>()));
        for (int i = 1; i < Math.min(files.readParallelism(), names.size()); i++) {
            background.execute(() -> {
                FileWindow window = new FileWindow(ByteOrder.LITTLE_ENDIAN);
                while (scanAhead(window)) {}
            });
        }
    }

    /** Claims and scans the next file. Returns false if none is left. */
    private boolean scanAhead(FileWindow window) {
        int number = nextUnclaimed.getAndIncrement();
        if (number >= names.size()) {
            return false;
        }
        CompletableFuture<SegmentScan> result = scans.get(number);
        try {
            result.complete(scan(names.get(number), window));
        } catch (IOException | RuntimeException | Error e) {
            result.completeExceptionally(e);
        }
        return true;
    }

    /**
     * Scans a file. Frames covered by the index snapshot were validated earlier and are only checksummed; for the
     * sealed segments that it lists, only header and length are checked.
     *
     * @throws CorruptStoreException if the frames are out of order
     */
    private SegmentScan scan(SegmentName name, FileWindow window) throws IOException {
        Path path = name.in(directory);
        try (FileHandle file = files.open(path, OpenMode.READ)) {
            window.open(file, path.toString());
            SegmentHeader header = SegmentHeader.decode(window.seek(0, SegmentHeader.BYTES), path);
            if (header == null) {
                return invalidHeader(name, path, "the segment header is damaged, or the file is not a segment");
            }
            if (!SegmentName.of(header).equals(name)) {
                return invalidHeader(name, path, "the segment header belongs to " + SegmentName.of(header));
            }
            Segment segment = new Segment(files, header, path);
            SealedSegment known = indexSnapshot == null || indexSnapshot.storeId() != header.storeId()
                    ? null
                    : indexSnapshot.sealed().get(header.fileId());
            if (known != null && known.end() == window.size()) {
                segment.restore(known);
                return new SegmentScan(name, path, segment, known.last(), header.syncedPosition(), null);
            }
            return scanFrames(segment, name, window);
        }
    }

    private static SegmentScan invalidHeader(SegmentName name, Path path, String description) {
        return new SegmentScan(name, path, null, FrameInfo.INITIAL, 0, new Flaw(0, description));
    }

    /** Validates each frame. Only zeros may follow the last one. */
    private SegmentScan scanFrames(Segment segment, SegmentName name, FileWindow window) throws IOException {
        SegmentHeader header = segment.header();
        FrameInfo last = header.before();
        long syncedPosition = header.syncedPosition();
        long knownPosition =
                indexSnapshot == null || indexSnapshot.storeId() != header.storeId() ? 0 : indexSnapshot.position();
        long offset = SegmentHeader.BYTES;
        Flaw flaw = null;
        while (true) {
            FrameFormat.Header frame = FrameFormat.readHeader(window, offset, header.storeId(), header.fileId());
            if (frame == null) {
                flaw = window.isZeroFrom(offset) ? null : new Flaw(offset, "the frame header is damaged");
                break;
            }
            syncedPosition = Math.max(syncedPosition, frame.syncedPosition());
            boolean known = RecordAddress.position(header.lastSequence(), offset) < knownPosition;
            if (!FrameFormat.isPayloadValid(window.seek(offset, frame.totalBytes()), frame, known)) {
                flaw = new Flaw(offset, "the frame does not match its checksum");
                break;
            }
            FrameInfo info = frame.info();
            if (info.revision() < last.revision() || info.appliedIndex() < last.appliedIndex()) {
                throw new CorruptStoreException(segment.path(), offset, "the frame is older than the preceding frame");
            }
            segment.addFrame(offset, offset + frame.totalBytes(), info.revision());
            last = info;
            offset += frame.totalBytes();
        }
        return new SegmentScan(name, segment.path(), segment, last, syncedPosition, flaw);
    }

    /** Returns the scan of the next file. */
    SegmentScan next() throws IOException {
        CompletableFuture<SegmentScan> pending = scans.get(next);
        while (!pending.isDone() && scanAhead(callerWindow)) {}
        SegmentScan scan;
        try {
            scan = pending.join();
        } catch (CompletionException e) {
            switch (e.getCause()) {
                case IOException failure -> throw failure;
                case null, default -> throw new IllegalStateException("a segment could not be scanned", e);
            }
        }
        scans.set(next++, CompletableFuture.failedFuture(new IllegalStateException("already returned")));
        return scan;
    }

    void skip() {
        next++;
    }

    /** Waits for running scans, so that no file is open afterwards. */
    @Override
    public void close() {
        int end = Math.min(nextUnclaimed.getAndSet(names.size()), names.size());
        for (int i = 0; i < end; i++) {
            var _ = scans.get(i).exceptionally(failure -> null).join();
        }
    }

    /** An invalid header or frame. */
    record Flaw(long offset, String description) {}

    /**
     * The result of scanning one segment file in isolation. {@link Recovery} checks it against its neighbors.
     *
     * @param segment the valid frames, with the file closed; null if the header is invalid
     * @param last the state after the last valid frame
     * @param syncedPosition the highest synced position recorded in the file
     * @param flaw the first invalid offset, if any
     */
    record SegmentScan(
            SegmentName name,
            Path path,
            @Nullable Segment segment,
            FrameInfo last,
            long syncedPosition,
            @Nullable Flaw flaw) {}
}
