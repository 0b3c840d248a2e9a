/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import dev.nightjar.mvcc.storage.Frame;
import dev.nightjar.mvcc.storage.FrameFormat;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.RecordType;
import dev.nightjar.mvcc.storage.StoredRecord;
import dev.nightjar.mvcc.storage.segment.Segment;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import dev.nightjar.mvcc.storage.segment.SegmentSet;
import dev.nightjar.mvcc.storage.segment.SegmentTable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Reclaims disk space by copying the live records of adjacent sealed segments into one file that replaces them.
 * Confined to the maintenance thread. Each step is bounded, and a crash between steps is harmless.
 *
 * <pre>
 *   IDLE      choose a run of segments worth merging
 *   COPYING   copy live records to a temporary file; then sync, rename and publish it
 *   MOVING    update the index to the new addresses while the old ones stay readable; then delete the sources
 * </pre>
 *
 * <p>Normally a segment is merged once it is half garbage, which copies at most one byte per byte reclaimed. A store
 * that is short of space also merges the others, greedily: the segment with the largest share of garbage goes first.
 *
 * <p>An unreachable tombstone may still be needed: an earlier segment can hold a dead put of its key, which replay
 * would resurrect. Each segment therefore has a <i>clean revision</i>, at or below which it holds no superseded
 * changes. A tombstone is dropped only if the index snapshot and all earlier segments are clean up to its revision.
 * When too many tombstones are blocked, a <i>sweep</i> rewrites every segment that is not clean, oldest first.
 */
final class SegmentMerger {

    /** Source bytes per step, which take a few milliseconds. */
    static final int COPY_STEP_BYTES = 1 << 20;
    /** Address updates per step. */
    static final int MOVE_STEP_RECORDS = 256;
    /** This many adjacent small segments are merged even if they hold no garbage. */
    static final int SMALL_FILES = 8;
    /** A segment is small below this fraction (1/n) of the target size. */
    private static final int SMALL_DIVISOR = 8;
    /** A merge must reclaim at least this fraction (1/n) of the target size. */
    private static final int GAIN_DIVISOR = 64;

    private static final int MIN_GAIN_BYTES = 1024;
    /** Defragmentation merges segments that are at least this fraction (1/n) garbage. */
    private static final int DEFRAGMENT_DIVISOR = 16;

    /** A store that is short of space merges segments that are at least this fraction (1/n) garbage. */
    private static final int SHORTAGE_DIVISOR = 32;

    /** A neighbor joins a greedy merge if its share of garbage is this close to the largest. */
    private static final double NEIGHBOR_FACTOR = 0.75;

    private static final int FRAME_BYTES = 256 << 10;
    /** Limits unsynced output, because flushing a whole file at once would stall other fsyncs. */
    private static final int UNSYNCED_BYTES = 256 << 10;
    /** A sweep starts when blocked tombstones exceed both one segment and this fraction (1/n) of the log. */
    private static final int SWEEP_DIVISOR = 8;

    private static final long NO_SWEEP = -1;

    private enum State {
        IDLE,
        COPYING,
        MOVING
    }

    /** A sealed segment and the number of bytes that a merge would keep. */
    private record Candidate(Segment segment, long liveBytes) {
        double garbageShare() {
            long gain = segment.end() - SegmentHeader.BYTES - liveBytes;
            return gain < MIN_GAIN_BYTES ? 0 : (double) gain / segment.end();
        }
    }

    /** Replaces the source segments with the complete merged segment. */
    @FunctionalInterface
    interface Installer {
        void install(Segment merged, List<Segment> sources) throws IOException;
    }

    private final long segmentBytes;
    private final LogSyncer syncer;
    private final AtomicLong logLiveRowsAddress;
    private final Installer installer;
    private final SegmentSet segments;
    private final IndexSnapshotManager indexSnapshots;
    /** The clean revision that the current sweep establishes. */
    private long sweepRevision = NO_SWEEP;

    private State state = State.IDLE;
    private List<Segment> sources = List.of();
    private @Nullable Segment target;

    // COPYING: the next source frame, and the output frame being built.
    private int source;
    private long offset;
    private final Frame frame;
    private FrameInfo info = FrameInfo.INITIAL;
    private FrameInfo written = FrameInfo.INITIAL;
    private boolean rowsAreObsolete;
    private long liveRowsAddress;
    private long newLiveRowsAddress;
    private long indexCompactedRevision;
    private boolean defragmenting;
    private long cleanBefore;

    // MOVING: pairs of (old address, new address) for all copied changes.
    private long[] moves = new long[2];
    private int moveCount;
    private int movedCount;

    SegmentMerger(
            long segmentBytes,
            SegmentSet segments,
            IndexSnapshotManager indexSnapshots,
            LogSyncer syncer,
            AtomicLong logLiveRowsAddress,
            Installer installer,
            Frame frame) {
        this.frame = frame;
        this.segmentBytes = segmentBytes;
        this.segments = segments;
        this.indexSnapshots = indexSnapshots;
        this.syncer = syncer;
        this.logLiveRowsAddress = logLiveRowsAddress;
        this.installer = installer;
    }

    /** Runs one bounded step and returns whether there is more work. */
    boolean step(RecordStore.MergeIndex index) throws IOException {
        try {
            return switch (state) {
                case IDLE -> begin(index);
                case COPYING -> copy(index);
                case MOVING -> move(index);
            };
        } catch (IOException | UncheckedIOException e) {
            abort();
            throw e;
        }
    }

    boolean isRunning() {
        return state != State.IDLE;
    }

    /** Completes a merge whose output is published, or aborts one that is still copying. */
    void finishOrAbort(RecordStore.MergeIndex index) throws IOException {
        while (state == State.MOVING) {
            step(index);
        }
        abort();
    }

    /** Deletes unpublished output and returns to IDLE. */
    void abort() throws IOException {
        Segment unfinished = state == State.COPYING ? target : null;
        reset();
        frame.shrink();
        if (unfinished != null) {
            segments.discard(unfinished);
        }
    }

    private void reset() {
        state = State.IDLE;
        sources = List.of();
        target = null;
        moves = new long[2];
        moveCount = 0;
        movedCount = 0;
    }

    // ---- IDLE

    private boolean begin(RecordStore.MergeIndex index) throws IOException {
        SegmentTable table = segments.table();
        liveRowsAddress = logLiveRowsAddress.get();
        newLiveRowsAddress = 0;
        indexCompactedRevision = index.indexCompactedRevision();
        defragmenting = index.isDefragmenting();
        sources = chooseSources(table);
        if (sources.isEmpty() && index.isShortOfSpace()) {
            sources = chooseGreedily(table);
        }
        if (sources.isEmpty()) {
            return false;
        }
        SegmentHeader first = sources.getFirst().header();
        // Rows before the last rewrite are obsolete. It may start after this run or within it.
        rowsAreObsolete = liveRowsSequence(table) >= first.firstSequence();
        if (rowsAreObsolete) {
            syncer.sync(); // their replacements must be durable before they are dropped
        }
        cleanBefore = Math.min(indexCompactedRevision, indexSnapshots.cleanRevision());
        for (int i = 0; table.get(i) != sources.getFirst(); i++) {
            cleanBefore = Math.min(cleanBefore, table.get(i).cleanRevision());
        }
        target = segments.createMerged(SegmentHeader.merged(
                first, sources.getLast().header(), segments.allocateFileId(), indexCompactedRevision));
        source = 0;
        offset = SegmentHeader.BYTES;
        info = first.before();
        written = info;
        frame.reset(target.endAddress());
        state = State.COPYING;
        return true;
    }

    /** Returns the first sequence of the segment where the last rewrite of the rows starts, or 0. */
    private int liveRowsSequence(SegmentTable table) {
        Segment containing = table.find(RecordAddress.fileId(liveRowsAddress));
        return containing == null ? 0 : containing.header().firstSequence();
    }

    /** Returns the first run of adjacent sealed segments that is worth merging, or an empty list. */
    private List<Segment> chooseSources(SegmentTable table) {
        int liveRowsSequence = liveRowsSequence(table);
        long cleanBefore = Math.min(indexCompactedRevision, indexSnapshots.cleanRevision());
        long bytes = 0;
        long blockedTombstoneBytes = 0;
        for (int from = 0; from < table.count() - 1; from++) {
            Segment segment = table.get(from);
            List<Segment> sparse = sparseRun(table, from, liveRowsSequence, cleanBefore);
            if (!sparse.isEmpty()) {
                return sparse;
            }
            List<Segment> small = smallRun(table, from);
            if (small.size() >= SMALL_FILES) {
                return small;
            }
            cleanBefore = Math.min(cleanBefore, segment.cleanRevision());
            bytes += segment.end();
            blockedTombstoneBytes += segment.usage().releasedTombstones();
        }
        long sweepThresholdBytes = defragmenting ? MIN_GAIN_BYTES : Math.max(segmentBytes, bytes / SWEEP_DIVISOR);
        if (sweepRevision == NO_SWEEP
                && blockedTombstoneBytes > sweepThresholdBytes
                && indexSnapshots.cleanRevision() >= indexCompactedRevision) {
            sweepRevision = indexCompactedRevision;
        }
        return sweep(table);
    }

    /** Returns the run with the largest share of garbage, unless so many tombstones are blocked that a sweep is due. */
    private List<Segment> chooseGreedily(SegmentTable table) {
        int liveRowsSequence = liveRowsSequence(table);
        long cleanAfterSweep = Math.min(indexCompactedRevision, indexSnapshots.cleanRevision());
        long cleanBefore = cleanAfterSweep;
        long sweepGainBytes = 0;
        List<Candidate> candidates = new ArrayList<>();
        for (int i = 0; i < table.count() - 1 && table.get(i).isSealed(); i++) {
            Segment segment = table.get(i);
            boolean obsoleteRows = segment.header().firstSequence() < liveRowsSequence;
            long liveBytes = segment.liveBytes(obsoleteRows, cleanBefore);
            candidates.add(new Candidate(segment, liveBytes));
            sweepGainBytes += liveBytes - segment.liveBytes(obsoleteRows, cleanAfterSweep);
            cleanBefore = Math.min(cleanBefore, segment.cleanRevision());
        }
        if (sweepGainBytes > table.sizeBytes() / SHORTAGE_DIVISOR) {
            sweepRevision = cleanAfterSweep;
            return sweep(table);
        }
        return candidates.stream()
                .max(Comparator.comparingDouble(Candidate::garbageShare))
                .filter(best -> best.garbageShare() * SHORTAGE_DIVISOR >= 1)
                .map(best -> withNeighbors(best, candidates))
                .orElse(List.of());
    }

    /** Adds neighbors that are cheap to merge, because a segment that is always merged alone keeps shrinking. */
    private List<Segment> withNeighbors(Candidate best, List<Candidate> candidates) {
        int from = candidates.indexOf(best);
        int to = from + 1;
        long freeBytes = segmentBytes - best.liveBytes;
        for (; from > 0 && joins(candidates.get(from - 1), best, freeBytes); from--) {
            freeBytes -= candidates.get(from - 1).liveBytes;
        }
        for (; to < candidates.size() && joins(candidates.get(to), best, freeBytes); to++) {
            freeBytes -= candidates.get(to).liveBytes;
        }
        return candidates.subList(from, to).stream().map(Candidate::segment).toList();
    }

    private boolean joins(Candidate neighbor, Candidate best, long freeBytes) {
        return neighbor.liveBytes <= freeBytes
                && (neighbor.liveBytes < segmentBytes / SMALL_DIVISOR
                        || neighbor.garbageShare() >= best.garbageShare() * NEIGHBOR_FACTOR);
    }

    /**
     * Returns the segments starting at {@code from} that are half garbage (less when defragmenting), or an empty list
     * if the gain is too small.
     */
    private List<Segment> sparseRun(SegmentTable table, int from, int liveRowsSequence, long cleanBefore) {
        List<Segment> sparse = new ArrayList<>();
        long liveBytes = 0;
        long gain = 0;
        for (int i = from; i < table.count() - 1 && table.get(i).isSealed(); i++) {
            Segment segment = table.get(i);
            long size = segment.end() - SegmentHeader.BYTES;
            long segmentLiveBytes = segment.liveBytes(segment.header().firstSequence() < liveRowsSequence, cleanBefore);
            if (segmentLiveBytes > (defragmenting ? size - size / DEFRAGMENT_DIVISOR : size / 2)
                    || (!sparse.isEmpty() && liveBytes + segmentLiveBytes > segmentBytes)) {
                break;
            }
            sparse.add(segment);
            liveBytes += segmentLiveBytes;
            gain += size - segmentLiveBytes;
        }
        return gain >= (defragmenting ? MIN_GAIN_BYTES : Math.max(MIN_GAIN_BYTES, segmentBytes / GAIN_DIVISOR))
                ? sparse
                : List.of();
    }

    private List<Segment> smallRun(SegmentTable table, int from) {
        List<Segment> small = new ArrayList<>();
        long bytes = 0;
        for (int i = from; i < table.count() - 1 && table.get(i).isSealed(); i++) {
            long size = table.get(i).end() - SegmentHeader.BYTES;
            bytes += size;
            if (size > segmentBytes / SMALL_DIVISOR || bytes > segmentBytes) {
                break;
            }
            small.add(table.get(i));
        }
        return small;
    }

    /** Returns the next segment to sweep, or an empty list. */
    private List<Segment> sweep(SegmentTable table) {
        for (int i = 0;
                sweepRevision != NO_SWEEP
                        && i < table.count() - 1
                        && table.get(i).isSealed();
                i++) {
            if (table.get(i).cleanRevision() < sweepRevision) {
                return List.of(table.get(i));
            }
        }
        sweepRevision = NO_SWEEP;
        return List.of();
    }

    // ---- COPYING

    private boolean copy(RecordStore.MergeIndex index) throws IOException {
        Segment merged = target();
        for (long bytesRead = 0; bytesRead < COPY_STEP_BYTES; ) {
            if (offset == sources.get(source).end()) {
                if (source == sources.size() - 1) {
                    complete(merged);
                    return true;
                }
                source++;
                offset = SegmentHeader.BYTES;
                continue;
            }
            if (isAllGarbage(sources.get(source))) {
                skip(sources.get(source));
                continue;
            }
            long from = offset;
            copyFrame(index);
            bytesRead += offset - from;
            if (frame.length() >= FRAME_BYTES) {
                flush(merged);
            }
        }
        return true;
    }

    private boolean isAllGarbage(Segment segment) {
        boolean startsLiveRows = segment.header().fileId() == RecordAddress.fileId(liveRowsAddress);
        return segment.liveBytes(rowsAreObsolete && !startsLiveRows, cleanBefore) == 0;
    }

    /** Advances to the end of a source without reading it. */
    private void skip(Segment segment) {
        SegmentTable table = segments.table();
        Segment next = table.get(table.indexOfSequence(segment.header().lastSequence() + 1));
        info = next.header().before();
        offset = segment.end();
    }

    private void copyFrame(RecordStore.MergeIndex index) {
        Segment segment = sources.get(source);
        FrameFormat.Header header = segment.verifyFrame(offset);
        long end = offset + header.totalBytes();
        info = header.info();
        for (long pos = offset + FrameFormat.HEADER_BYTES; pos < end; ) {
            StoredRecord record = new StoredRecord(segment.memory(), pos);
            long address = RecordAddress.of(segment.header().fileId(), pos);
            pos += record.totalBytes();
            if (record.type().isChange()) {
                if (index.isReachable(address, record)) {
                    recordMove(address, frame.nextAddress());
                    frame.copy(record);
                } else if (record.type() == RecordType.TOMBSTONE && record.revision() > cleanBefore) {
                    target().usage().release(record);
                    frame.copy(record);
                }
            } else {
                if (address == liveRowsAddress) {
                    rowsAreObsolete = false;
                    newLiveRowsAddress = frame.nextAddress();
                }
                if (!rowsAreObsolete) {
                    frame.copy(record);
                }
            }
        }
        // Verify again: the copies have new checksums, which would hide corruption since the first check.
        segment.verifyFrame(offset);
        offset = end;
    }

    private void recordMove(long oldAddress, long newAddress) {
        if (2 * moveCount == moves.length) {
            moves = Arrays.copyOf(moves, 2 * moves.length);
        }
        moves[2 * moveCount] = oldAddress;
        moves[2 * moveCount + 1] = newAddress;
        moveCount++;
    }

    private void flush(Segment merged) throws IOException {
        merged.append(frame.seal(info, 0, merged.header().storeId()), info, frame.rowBytes());
        merged.syncIfOver(UNSYNCED_BYTES);
        written = info;
        frame.reset(merged.endAddress());
    }

    private void complete(Segment merged) throws IOException {
        if (frame.count() > 0 || !written.equals(info)) {
            flush(merged);
        }
        installer.install(merged, sources);
        if (newLiveRowsAddress != 0) {
            logLiveRowsAddress.compareAndSet(liveRowsAddress, newLiveRowsAddress);
        }
        state = State.MOVING;
    }

    // ---- MOVING

    private boolean move(RecordStore.MergeIndex index) throws IOException {
        Segment merged = target();
        int stop = Math.min(moveCount, movedCount + MOVE_STEP_RECORDS);
        for (; movedCount < stop; movedCount++) {
            long newAddress = moves[2 * movedCount + 1];
            StoredRecord record = merged.read(RecordAddress.offset(newAddress));
            if (!index.onMoved(moves[2 * movedCount], newAddress, record)) {
                merged.usage().release(record);
            }
        }
        if (movedCount == moveCount && !segments.releases().step(sources, Long.MAX_VALUE, index::onReleased)) {
            List<Segment> retired = sources;
            reset();
            segments.retire(retired);
        }
        return true;
    }

    private Segment target() {
        return Objects.requireNonNull(target, "no merge is in progress");
    }
}
