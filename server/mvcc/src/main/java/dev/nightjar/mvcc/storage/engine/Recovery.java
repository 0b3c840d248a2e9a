/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import static dev.nightjar.mvcc.storage.engine.StoreDirectory.CORRUPTION_MARKER;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.FileWindow;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.FrameFormat;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SnapshotHeader;
import dev.nightjar.mvcc.storage.IndexSnapshotReader;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.engine.CheckResult.Finding;
import dev.nightjar.mvcc.storage.engine.SegmentScanner.Flaw;
import dev.nightjar.mvcc.storage.engine.SegmentScanner.SegmentScan;
import dev.nightjar.mvcc.storage.segment.Segment;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import dev.nightjar.mvcc.storage.segment.SegmentName;
import java.io.IOException;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Loads the segments of a directory and repairs the effects of a crash. It verifies all segments except the sealed ones
 * listed in the index snapshot, and maps each only as far as it was written. Not thread-safe.
 *
 * <p>Power loss can drop unsynced writes in any order. To tell that from corruption, every frame and segment header
 * records how far the log was durable when it was written. At the first invalid position:
 *
 * <ul>
 *   <li>If any recorded synced position is beyond it, durable bytes have changed and the log is rejected.
 *   <li>Otherwise it is a torn write, and the log is truncated there. The lost frames are reapplied from the Raft log,
 *       which is retained from the last durable frame on.
 * </ul>
 */
final class Recovery {

    private static final Logger LOG = LoggerFactory.getLogger(Recovery.class);

    private static final String MARKER_SYNCED = "synced";

    private final FileSystem files;
    private final Path directory;
    private final List<Segment> segments = new ArrayList<>();
    /** Sources of a merged segment that has been loaded. */
    private final List<SegmentName> replaced = new ArrayList<>();

    /** False for a dry run. */
    private final boolean repairing;

    private FrameInfo last = FrameInfo.INITIAL;
    private long syncedPosition;
    /** The torn write that a dry run would have truncated, if any. */
    private @Nullable Damage torn;

    /** @param syncedPosition a position known to have been durable, or 0 */
    private Recovery(FileSystem files, Path directory, long syncedPosition, boolean repairing) {
        this.files = files;
        this.repairing = repairing;
        this.directory = directory;
        this.syncedPosition = syncedPosition;
    }

    /**
     * The recovered log.
     *
     * @param segments at least one; all but the last are sealed, and a dry run leaves no file open
     * @param last the state after the last frame
     * @param nextFileId the lowest file ID that has never been used
     * @param findings what a dry run would have truncated or deleted
     */
    record Result(List<Segment> segments, FrameInfo last, int nextFileId, List<Finding> findings) {

        /** Unmaps and closes all segments. */
        void close() throws IOException {
            Segment.closeAll(segments);
        }
    }

    /**
     * Loads a log, truncates a torn tail and deletes obsolete files.
     *
     * @param background scans files in parallel with the caller
     */
    static Result recover(
            FileSystem files, Path directory, @Nullable IndexSnapshotReader indexSnapshot, Executor background)
            throws IOException {
        long durable = Math.max(
                indexSnapshot == null ? 0 : indexSnapshot.footer().syncedPosition(),
                markerSyncedPosition(files, directory));
        boolean marked = files.exists(directory.resolve(CORRUPTION_MARKER));
        Recovery recovery = new Recovery(files, directory, durable, true);
        Result result = recovery.run(indexSnapshot == null || marked ? null : indexSnapshot.header(), background);
        boolean complete = false;
        try {
            requireActiveSegment(result);
            if (marked) {
                LOG.warn(
                        "corruption was found in {} before this start, but all segments now match their checksums",
                        directory);
                files.delete(directory.resolve(CORRUPTION_MARKER));
            }
            recovery.deleteUnusedFiles();
            complete = true;
            return result;
        } finally {
            if (!complete) {
                result.close();
            }
        }
    }

    private void deleteUnusedFiles() throws IOException {
        for (SegmentName name : replaced) {
            files.delete(name.in(directory));
        }
        for (String name : StoreDirectory.temporaryFiles(files, directory)) {
            files.delete(directory.resolve(name));
        }
    }

    private static void requireActiveSegment(Result result) throws IOException {
        Segment tail = result.segments().getLast();
        if (tail.header().isMerged()) {
            result.close();
            throw new CorruptStoreException(tail.path(), tail.end(), "the segment after this one is missing");
        }
    }

    /**
     * Runs recovery as a dry run.
     *
     * @param isCheckpoint whether the directory is a checkpoint, which needs no active segment
     * @param indexSnapshot lists segments whose frames need not be read; null to read all
     * @throws CorruptStoreException if recovery would reject the log
     */
    static Result inspect(
            FileSystem files,
            Path directory,
            long syncedPosition,
            boolean isCheckpoint,
            @Nullable SnapshotHeader indexSnapshot)
            throws IOException {
        Recovery recovery = new Recovery(files, directory, syncedPosition, false);
        Result result = recovery.run(indexSnapshot, Runnable::run);
        if (!isCheckpoint) {
            requireActiveSegment(result);
        }
        List<Finding> findings = new ArrayList<>();
        Damage damage = recovery.torn;
        if (damage != null) {
            findings.add(Finding.repairable(damage.file, damage.offset, damage.description));
        }
        for (SegmentName name : recovery.replaced) {
            findings.add(Finding.repairable(name.in(directory), 0, "obsolete segment, replaced by a merged one"));
        }
        for (String name : StoreDirectory.temporaryFiles(files, directory)) {
            findings.add(Finding.repairable(directory.resolve(name), 0, "incomplete temporary file"));
        }
        return new Result(result.segments, result.last, result.nextFileId, List.copyOf(findings));
    }

    /**
     * The first invalid position in the log.
     *
     * @param segment the segment to truncate, or null if the whole file is invalid
     */
    private record Damage(long position, @Nullable Segment segment, Path file, long offset, String description) {}

    private Result run(@Nullable SnapshotHeader indexSnapshot, Executor background) throws IOException {
        boolean complete = false;
        List<SegmentName> names = names(files, directory);
        try {
            int nextFileId = 1;
            for (SegmentName name : names) {
                nextFileId = Math.max(nextFileId, name.fileId() + 1);
            }
            Damage damage = null;
            int scanned = 0;
            try (SegmentScanner scans = new SegmentScanner(files, directory, names, indexSnapshot, background)) {
                while (scanned < names.size() && damage == null) {
                    SegmentName name = names.get(scanned++);
                    if (!segments.isEmpty()
                            && name.firstSequence()
                                    <= segments.getLast().header().lastSequence()) {
                        scans.skip();
                        replaced.add(name);
                    } else {
                        damage = load(scans.next());
                    }
                }
            }
            // Windows requires that the files to delete are closed, and that the one to truncate is not mapped yet.
            if (damage != null) {
                repair(damage, names.subList(scanned - 1, names.size()));
            }
            mapSegments();
            Result result = new Result(List.copyOf(segments), last, nextFileId, List.of());
            complete = true;
            return result;
        } finally {
            if (!complete) {
                Segment.closeAll(segments);
            }
        }
    }

    /**
     * Opens one file at a time, because there can be more segments than free descriptors. Sealing syncs a segment,
     * which after a process crash may exist only in the page cache.
     */
    private void mapSegments() throws IOException {
        for (int i = 0; i < segments.size(); i++) {
            Segment segment = segments.get(i);
            segment.openFile(files);
            segment.mapWritten();
            if (!repairing) {
                segment.closeFile();
            } else if (i < segments.size() - 1) {
                segment.seal();
            }
        }
    }

    /** Returns the segment names in log order, including superseded ones. */
    static List<SegmentName> names(FileSystem files, Path directory) throws IOException {
        List<SegmentName> names = new ArrayList<>();
        for (String name : files.list(directory)) {
            SegmentName parsed = SegmentName.parse(name);
            if (parsed != null) {
                names.add(parsed);
            }
        }
        if (names.isEmpty()) {
            throw new CorruptStoreException(directory, 0, "there is no segment");
        }
        Collections.sort(names);
        return names;
    }

    private @Nullable Damage load(SegmentScan scan) throws IOException {
        Damage damage = checkHeader(scan);
        Segment segment = scan.segment();
        if (damage != null || segment == null) {
            // A crash cannot explain this: the first header is synced before the store exists, and a merged file before
            // it is renamed.
            if (segments.isEmpty() || scan.name().merged()) {
                throw new CorruptStoreException(scan.path(), 0, damage == null ? "no header" : damage.description);
            }
            return damage;
        }
        segments.add(segment);
        syncedPosition = Math.max(syncedPosition, scan.syncedPosition());
        last = scan.last();
        Flaw flaw = scan.flaw();
        if (segment.header().isMerged()
                && (flaw != null || segment.end() != segment.header().length())) {
            throw new CorruptStoreException(
                    scan.path(),
                    segment.end(),
                    flaw == null ? "the end of the segment is missing" : flaw.description());
        }
        return flaw == null ? null : damage(segment, flaw.offset(), flaw.description());
    }

    private @Nullable Damage checkHeader(SegmentScan scan) {
        Path path = scan.path();
        long position = RecordAddress.position(scan.name().firstSequence(), 0);
        if (scan.segment() == null) {
            Flaw flaw = scan.flaw();
            return new Damage(position, null, path, 0, flaw == null ? "no header" : flaw.description());
        }
        SegmentHeader header = scan.segment().header();
        if (segments.isEmpty()) {
            return header.firstSequence() == SegmentHeader.FIRST_SEQUENCE
                    ? null
                    : new Damage(position, null, path, 0, "the segments before this one are missing");
        }
        Segment previous = segments.getLast();
        if (previous.header().storeId() != header.storeId()) {
            return new Damage(position, null, path, 0, "the segment belongs to another store");
        }
        boolean follows = header.firstSequence() == previous.header().lastSequence() + 1
                && (previous.header().isMerged() || header.previousLength() == previous.end())
                && header.before().equals(last);
        if (follows) {
            return null;
        }
        if (previous.header().isMerged()) {
            // A merged segment is known to be complete, so the gap comes after it.
            return new Damage(position, null, path, 0, "the segments before this one are missing");
        }
        return damage(previous, previous.end(), "the end of the segment is missing");
    }

    private static Damage damage(Segment segment, long offset, String description) {
        long position = RecordAddress.position(segment.header().lastSequence(), offset);
        return new Damage(position, segment, segment.path(), offset, description);
    }

    private void repair(Damage damage, List<SegmentName> tailFiles) throws IOException {
        long storeId = segments.getFirst().header().storeId();
        FileWindow window = new FileWindow(ByteOrder.LITTLE_ENDIAN);
        for (SegmentName name : tailFiles) {
            collectSyncedPositions(name, storeId, window);
        }
        if (syncedPosition > damage.position || isMergeAheadOfLog()) {
            throw new CorruptStoreException(damage.file, damage.offset, damage.description);
        }
        if (!repairing) {
            torn = damage;
            return;
        }
        LOG.warn(
                "{}, offset {}: {}; truncating the log at this torn write, which was never synced",
                damage.file,
                damage.offset,
                damage.description);
        truncate(damage, tailFiles);
    }

    /**
     * Returns whether a merge has dropped records because of a compaction that is not in the frames loaded so far. That
     * compaction was synced before the merge, and replaying the Raft log without those records would diverge.
     */
    private boolean isMergeAheadOfLog() {
        return segments.stream()
                .map(Segment::header)
                .anyMatch(header -> header.isMerged() && header.cleanRevision() > last.compactedRevision());
    }

    /** Raises {@link #syncedPosition} to the highest one recorded in a file. Tries every offset for a frame header. */
    private void collectSyncedPositions(SegmentName name, long storeId, FileWindow window) throws IOException {
        Path path = name.in(directory);
        try (FileHandle file = files.open(path, OpenMode.READ)) {
            window.open(file, path.toString());
            SegmentHeader header = SegmentHeader.decode(window.seek(0, SegmentHeader.BYTES), path);
            if (header != null) {
                syncedPosition = Math.max(syncedPosition, header.syncedPosition());
            }
            for (long offset = SegmentHeader.BYTES; offset <= window.size() - FrameFormat.HEADER_BYTES; offset++) {
                FrameFormat.Header frame = FrameFormat.readHeader(window, offset, storeId, name.fileId());
                if (frame != null) {
                    syncedPosition = Math.max(syncedPosition, frame.syncedPosition());
                }
            }
        }
        if (name.merged()) {
            // Only durable segments are merged, so everything before this one was durable too.
            syncedPosition = Math.max(syncedPosition, RecordAddress.position(name.firstSequence(), 1));
        }
    }

    private void truncate(Damage damage, List<SegmentName> tailFiles) throws IOException {
        for (SegmentName name : tailFiles.reversed()) {
            // Newest first, so that a crash in between leaves no gap.
            if (segments.stream()
                    .noneMatch(segment -> SegmentName.of(segment.header()).equals(name))) {
                files.delete(name.in(directory));
            }
        }
        files.syncDirectory(directory);
        if (damage.segment != null) {
            damage.segment.truncate(files, damage.offset);
        }
    }

    /**
     * Writes the file {@code corrupt} next to the segments. While it exists, recovery verifies every segment, so a
     * restart does not hide the corruption. If the write fails, the scrubber finds the corruption again.
     *
     * @param syncedPosition how far the log is durable, so that recovery does not mistake the corruption for a torn
     *     write
     */
    static void writeCorruptionMarker(
            FileSystem files, Path directory, CorruptStoreException cause, long syncedPosition) {
        Map<String, String> values = new LinkedHashMap<>();
        values.put("file", String.valueOf(Path.of(cause.file()).getFileName()));
        values.put("offset", Long.toString(cause.offset()));
        values.put(MARKER_SYNCED, HexFormat.of().toHexDigits(syncedPosition));
        try {
            TextFile.write(files, directory.resolve(CORRUPTION_MARKER), CORRUPTION_MARKER, values);
        } catch (IOException e) {
            LOG.warn("failed to mark the store as corrupt: {}", e.getMessage());
        }
    }

    /** Returns the synced position stored in the corruption marker, or 0 if there is no marker. */
    static long markerSyncedPosition(FileSystem files, Path directory) throws IOException {
        Path marker = directory.resolve(CORRUPTION_MARKER);
        return files.exists(marker)
                ? HexFormat.fromHexDigitsToLong(
                        TextFile.read(files, marker, CORRUPTION_MARKER).getOrDefault(MARKER_SYNCED, "0"))
                : 0;
    }
}
