/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage.log;

import dev.nightjar.core.storage.Frame;
import dev.nightjar.core.storage.FrameFormat;
import dev.nightjar.core.storage.FrameInfo;
import dev.nightjar.core.storage.Place;
import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.RecordType;
import dev.nightjar.core.storage.StoredRecord;
import dev.nightjar.core.storage.segment.Segment;
import dev.nightjar.core.storage.segment.SegmentHeader;
import dev.nightjar.core.storage.segment.SegmentSet;
import dev.nightjar.core.storage.segment.SegmentTable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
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
 * <p>An unreachable tombstone may still be needed: an earlier segment can hold a dead put of its key, which replay
 * would resurrect. Each segment therefore has a <i>clean revision</i>, at or below which it holds no superseded
 * changes. A tombstone is dropped only if the index snapshot and all earlier segments are clean up to its revision.
 * When too many tombstones are blocked, a <i>sweep</i> rewrites every segment that is not clean, oldest first.
 */
final class Packing {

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
    private static final int THOROUGH_DIVISOR = 16;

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

    /** Publishes a complete merged segment in place of its sources. */
    @FunctionalInterface
    interface Installer {
        void install(Segment merged, List<Segment> sources) throws IOException;
    }

    private final long segmentBytes;
    private final LogSync syncs;
    private final AtomicLong logResetPlace;
    private final Installer installer;
    private final SegmentSet segments;
    private final Images images;
    /** The clean revision that the current sweep establishes. */
    private long sweepRevision = NO_SWEEP;

    private State state = State.IDLE;
    private List<Segment> run = List.of();
    private @Nullable Segment target;

    // COPYING: the next source frame, and the output frame being built.
    private int source;
    private long offset;
    private final Frame frame = new Frame();
    private FrameInfo info = FrameInfo.FRESH;
    private FrameInfo written = FrameInfo.FRESH;
    private boolean rowsAreVoid;
    private long resetPlace;
    private long newResetPlace;
    private long forgottenRevision;
    private boolean thorough;
    private long cleanBefore;

    // MOVING: pairs of (old address, new address) for all copied changes.
    private long[] moves = new long[2];
    private int moveCount;
    private int moved;

    Packing(
            long segmentBytes,
            SegmentSet segments,
            Images images,
            LogSync syncs,
            AtomicLong logResetPlace,
            Installer installer) {
        this.segmentBytes = segmentBytes;
        this.segments = segments;
        this.images = images;
        this.syncs = syncs;
        this.logResetPlace = logResetPlace;
        this.installer = installer;
    }

    /** Runs one bounded step and returns whether there is more work. */
    boolean step(RecordStore.Owner owner) throws IOException {
        try {
            return switch (state) {
                case IDLE -> begin(owner);
                case COPYING -> copy(owner);
                case MOVING -> move(owner);
            };
        } catch (IOException | UncheckedIOException e) {
            abandon();
            throw e;
        }
    }

    boolean isUnderWay() {
        return state != State.IDLE;
    }

    /** Completes a merge whose output is published, or aborts one that is still copying. */
    void settle(RecordStore.Owner owner) throws IOException {
        while (state == State.MOVING) {
            step(owner);
        }
        abandon();
    }

    /** Deletes unpublished output and returns to IDLE. */
    void abandon() throws IOException {
        Segment unfinished = state == State.COPYING ? target : null;
        reset();
        if (unfinished != null) {
            segments.discard(unfinished);
        }
    }

    private void reset() {
        state = State.IDLE;
        run = List.of();
        target = null;
        moveCount = 0;
        moved = 0;
    }

    // ---- IDLE

    private boolean begin(RecordStore.Owner owner) throws IOException {
        SegmentTable table = segments.table();
        resetPlace = logResetPlace.get();
        newResetPlace = 0;
        forgottenRevision = owner.forgottenRevision();
        thorough = owner.isThorough();
        run = choose(table);
        if (run.isEmpty()) {
            return false;
        }
        SegmentHeader first = run.getFirst().header();
        // Rows before the last rewrite are obsolete. It may start after this run or within it.
        rowsAreVoid = resetSequence(table) >= first.firstSequence();
        if (rowsAreVoid) {
            syncs.sync(); // their replacements must be durable before they are dropped
        }
        cleanBefore = Math.min(forgottenRevision, images.cleanRevision());
        for (int i = 0; table.get(i) != run.getFirst(); i++) {
            cleanBefore = Math.min(cleanBefore, table.get(i).cleanRevision());
        }
        target = segments.createPacked(
                SegmentHeader.packed(first, run.getLast().header(), segments.takeFileId(), forgottenRevision));
        source = 0;
        offset = SegmentHeader.BYTES;
        info = first.before();
        written = info;
        frame.reset(target.endPlace());
        state = State.COPYING;
        return true;
    }

    /** Returns the first sequence of the segment where the last rewrite of the rows starts, or 0. */
    private int resetSequence(SegmentTable table) {
        Segment holder = table.find(Place.fileId(resetPlace));
        return holder == null ? 0 : holder.header().firstSequence();
    }

    /** Returns the first run of adjacent sealed segments that is worth merging, or an empty list. */
    private List<Segment> choose(SegmentTable table) {
        int resetSequence = resetSequence(table);
        long cleanBefore = Math.min(forgottenRevision, images.cleanRevision());
        long bytes = 0;
        long waitingTombstones = 0;
        for (int from = 0; from < table.count() - 1; from++) {
            Segment segment = table.get(from);
            List<Segment> sparse = sparseRun(table, from, resetSequence, cleanBefore);
            if (!sparse.isEmpty()) {
                return sparse;
            }
            List<Segment> small = smallRun(table, from);
            if (small.size() >= SMALL_FILES) {
                return small;
            }
            cleanBefore = Math.min(cleanBefore, segment.cleanRevision());
            bytes += segment.end();
            waitingTombstones += segment.usage().releasedTombstones();
        }
        long patience = thorough ? MIN_GAIN_BYTES : Math.max(segmentBytes, bytes / SWEEP_DIVISOR);
        return sweep(table, waitingTombstones > patience);
    }

    /**
     * Returns the segments starting at {@code from} that are half garbage (less when defragmenting), or an empty list
     * if the gain is too small.
     */
    private List<Segment> sparseRun(SegmentTable table, int from, int resetSequence, long cleanBefore) {
        List<Segment> sparse = new ArrayList<>();
        long needed = 0;
        long gain = 0;
        for (int i = from; i < table.count() - 1 && table.get(i).isSealed(); i++) {
            Segment segment = table.get(i);
            long size = segment.end() - SegmentHeader.BYTES;
            long kept = segment.neededBytes(segment.header().firstSequence() < resetSequence, cleanBefore);
            if (kept > (thorough ? size - size / THOROUGH_DIVISOR : size / 2)
                    || (!sparse.isEmpty() && needed + kept > segmentBytes)) {
                break;
            }
            sparse.add(segment);
            needed += kept;
            gain += size - kept;
        }
        return gain >= (thorough ? MIN_GAIN_BYTES : Math.max(MIN_GAIN_BYTES, segmentBytes / GAIN_DIVISOR))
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
    private List<Segment> sweep(SegmentTable table, boolean due) {
        if (sweepRevision == NO_SWEEP && due && images.cleanRevision() >= forgottenRevision) {
            sweepRevision = forgottenRevision;
        }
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

    private boolean copy(RecordStore.Owner owner) throws IOException {
        Segment packed = target();
        for (long seen = 0; seen < COPY_STEP_BYTES; ) {
            if (offset == run.get(source).end()) {
                if (source == run.size() - 1) {
                    complete(packed);
                    return true;
                }
                source++;
                offset = SegmentHeader.BYTES;
                continue;
            }
            long from = offset;
            copyFrame(owner);
            seen += offset - from;
            if (frame.length() >= FRAME_BYTES) {
                flush(packed);
            }
        }
        return true;
    }

    private void copyFrame(RecordStore.Owner owner) {
        Segment segment = run.get(source);
        FrameFormat.Header header = segment.verifyFrame(offset);
        long end = offset + header.totalBytes();
        info = header.info();
        for (long at = offset + FrameFormat.HEADER_BYTES; at < end; ) {
            StoredRecord record = new StoredRecord(segment.memory(), at);
            long place = Place.of(segment.header().fileId(), at);
            at += record.totalBytes();
            if (record.type().isChange()) {
                if (owner.isReachable(place, record)) {
                    remember(place, frame.nextPlace());
                    frame.copy(record);
                } else if (record.type() == RecordType.TOMBSTONE && record.revision() > cleanBefore) {
                    target().usage().released(record);
                    frame.copy(record);
                }
            } else {
                if (place == resetPlace) {
                    rowsAreVoid = false;
                    newResetPlace = frame.nextPlace();
                }
                if (!rowsAreVoid) {
                    frame.copy(record);
                }
            }
        }
        segment.verifyFrame(
                offset); // again: the copies have new checksums, which would hide corruption since the first check
        offset = end;
    }

    private void remember(long oldPlace, long newPlace) {
        if (2 * moveCount == moves.length) {
            moves = Arrays.copyOf(moves, 2 * moves.length);
        }
        moves[2 * moveCount] = oldPlace;
        moves[2 * moveCount + 1] = newPlace;
        moveCount++;
    }

    private void flush(Segment packed) throws IOException {
        packed.append(frame.seal(info, 0, packed.header().storeId()), info, frame.rowBytes());
        packed.syncBeyond(UNSYNCED_BYTES);
        written = info;
        frame.reset(packed.endPlace());
    }

    private void complete(Segment packed) throws IOException {
        if (frame.count() > 0 || !written.equals(info)) {
            flush(packed);
        }
        installer.install(packed, run);
        if (newResetPlace != 0) {
            logResetPlace.compareAndSet(resetPlace, newResetPlace);
        }
        state = State.MOVING;
    }

    // ---- MOVING

    private boolean move(RecordStore.Owner owner) throws IOException {
        Segment packed = target();
        int stop = Math.min(moveCount, moved + MOVE_STEP_RECORDS);
        for (; moved < stop; moved++) {
            long newPlace = moves[2 * moved + 1];
            StoredRecord record = packed.read(Place.offset(newPlace));
            if (!owner.moved(moves[2 * moved], newPlace, record)) {
                packed.usage().released(record);
            }
        }
        if (moved == moveCount) {
            List<Segment> retired = run;
            reset();
            segments.retire(retired);
        }
        return true;
    }

    private Segment target() {
        return Objects.requireNonNull(target, "no merge is in progress");
    }
}
