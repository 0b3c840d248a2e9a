/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage.segment;

import dev.nightjar.core.storage.FrameFormat;
import dev.nightjar.core.storage.Place;
import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.RefCount;
import dev.nightjar.core.storage.StoredRecord;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The segments of a log at one moment. The set is immutable; any thread. The table is reference-counted:
 * its segments stay mapped while a reference is held, also after their files have been deleted.
 *
 * <p>While segments are being replaced by their packed form, {@code order} has the new file, and places in the old
 * files are still found.
 */
public final class SegmentTable implements RecordStore.Snapshot {

    /** In log order, without gaps. */
    private final Segment[] order;
    /** Open-addressed by file id, at most half full. */
    private final @Nullable Segment[] byFile;

    private final RefCount references = new RefCount();
    private final Runnable onRelease;
    private volatile boolean hasDeletedFiles;

    /** A table whose segments are unmapped by their owner. */
    public SegmentTable(List<Segment> order) {
        this(order, List.of(), () -> {});
    }

    /** @param onRelease runs when the last reference to this table, or to one derived from it, is released */
    SegmentTable(List<Segment> order, List<Segment> retired, Runnable onRelease) {
        this.onRelease = onRelease;
        this.order = order.toArray(Segment[]::new);
        this.byFile = new Segment[Integer.highestOneBit(4 * (order.size() + retired.size()))];
        order.forEach(this::enter);
        retired.forEach(this::enter);
    }

    private void enter(Segment segment) {
        int slot = segment.header().fileId() & (byFile.length - 1);
        while (byFile[slot] != null) {
            slot = (slot + 1) & (byFile.length - 1);
        }
        byFile[slot] = segment;
    }

    SegmentTable with(Segment added) {
        List<Segment> more = new ArrayList<>(Arrays.asList(order));
        more.add(added);
        return new SegmentTable(more, retired(), onRelease);
    }

    /** Puts the packed form of adjacent segments in their place; they stay to be found by place. */
    SegmentTable replace(List<Segment> run, Segment packed) {
        List<Segment> changed = new ArrayList<>(Arrays.asList(order));
        int at = changed.indexOf(run.getFirst());
        changed.subList(at, at + run.size()).clear();
        changed.add(at, packed);
        return new SegmentTable(changed, run, onRelease);
    }

    /** Forgets segments that have been replaced. */
    SegmentTable withoutRetired() {
        return new SegmentTable(Arrays.asList(order), List.of(), onRelease);
    }

    /** The same segments with a reference count of their own. */
    SegmentTable copy() {
        return new SegmentTable(Arrays.asList(order), retired(), onRelease);
    }

    /** All segments in no particular order, including those that are being replaced. */
    public List<Segment> segments() {
        return Arrays.stream(byFile).filter(Objects::nonNull).toList();
    }

    boolean contains(Segment segment) {
        return find(segment.header().fileId()) != null;
    }

    boolean tryRetain() {
        return references.tryRetain();
    }

    boolean isReleased() {
        return references.isReleased();
    }

    void markFileDeleted() {
        hasDeletedFiles = true;
    }

    @Override
    public void retain() {
        references.retain();
    }

    @Override
    public boolean holdsDeletedFiles() {
        return hasDeletedFiles;
    }

    @Override
    public void close() {
        if (references.release()) {
            onRelease.run();
        }
    }

    private List<Segment> retired() {
        List<Segment> ordered = Arrays.asList(order);
        List<Segment> retired = new ArrayList<>();
        for (Segment segment : byFile) {
            if (segment != null && !ordered.contains(segment)) {
                retired.add(segment);
            }
        }
        return retired;
    }

    public int count() {
        return order.length;
    }

    public Segment get(int index) {
        return order[index];
    }

    public Segment last() {
        return order[order.length - 1];
    }

    /** Returns the size of all segments, excluding preallocated space. */
    public long sizeBytes() {
        long bytes = 0;
        for (Segment segment : order) {
            bytes += segment.end();
        }
        return bytes;
    }

    /** Returns the size of the changes that have not been released. */
    public long changeBytesInUse() {
        long bytes = 0;
        for (Segment segment : order) {
            bytes += segment.usage().changeBytesInUse();
        }
        return bytes;
    }

    /** Counts a change as garbage. Returns its size, or 0 if its file is gone. */
    public long release(long place) {
        Segment segment = find(Place.fileId(place));
        if (segment == null) {
            return 0;
        }
        StoredRecord record = segment.read(Place.offset(place));
        segment.usage().released(record);
        return record.totalBytes();
    }

    /** Index of the segment with a sequence. */
    public int indexOfSequence(int sequence) {
        int low = 1;
        int high = order.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (order[middle].header().firstSequence() <= sequence) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low - 1;
    }

    /** Index of the last segment that begins at or below a revision, 0 if all begin above. */
    private int indexOfRevision(long revision) {
        int low = 1;
        int high = order.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (order[middle].header().firstRevision() <= revision) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low - 1;
    }

    /** The segment of a file, null if it is not there any more. */
    public @Nullable Segment find(int fileId) {
        for (int slot = fileId & (byFile.length - 1); ; slot = (slot + 1) & (byFile.length - 1)) {
            Segment segment = byFile[slot];
            if (segment == null || segment.header().fileId() == fileId) {
                return segment;
            }
        }
    }

    @Override
    public @Nullable StoredRecord read(long place) {
        Segment segment = find(Place.fileId(place));
        return segment == null ? null : segment.read(Place.offset(place));
    }

    @Override
    public RecordStore.Cursor cursor(long from, long to) {
        return new SegmentCursor(order, indexOfRevision(from), from, to);
    }

    @Override
    public long scan(long from, long to, Predicate<StoredRecord> visitor) {
        RecordStore.Cursor changes = cursor(from, to);
        for (StoredRecord change = changes.next(); change != null; change = changes.next()) {
            if (!visitor.test(change)) {
                return change.revision();
            }
        }
        return to + 1;
    }

    /** A walk over the changes of some segments that can pause at any of them. One thread. */
    private static final class SegmentCursor implements RecordStore.Cursor {

        private final Segment[] segments;
        private final long from;
        private final long to;

        /** The segment that comes next. */
        private int nextSegment;

        // Where the walk is: the next record, the end of its frame, what can be read of its segment.
        private long at;
        private long frameEnd;
        private long limit;

        SegmentCursor(Segment[] segments, int first, long from, long to) {
            this.segments = segments;
            this.nextSegment = first;
            this.from = from;
            this.to = to;
        }

        @Override
        public @Nullable StoredRecord next() {
            while (at < frameEnd || nextFrame()) {
                StoredRecord record = segments[nextSegment - 1].read(at);
                at += record.totalBytes();
                if (record.type().isChange() && record.revision() >= from) {
                    if (record.revision() <= to) {
                        return record;
                    }
                    end();
                }
            }
            return null;
        }

        /** Goes to the next frame that has a record and may have a wanted one. */
        private boolean nextFrame() {
            while (frameEnd < limit || nextSegment()) {
                if (frameEnd == limit) {
                    continue; // an empty segment
                }
                FrameFormat.Header frame = segments[nextSegment - 1].frameHeader(frameEnd);
                at = frameEnd + FrameFormat.HEADER_BYTES;
                frameEnd += frame.totalBytes();
                if (frame.info().revision() < from) {
                    at = frameEnd;
                } else if (at < frameEnd) {
                    return true;
                }
            }
            return false;
        }

        private boolean nextSegment() {
            if (nextSegment == segments.length || segments[nextSegment].header().firstRevision() > to) {
                return false;
            }
            Segment segment = segments[nextSegment++];
            // In this order: the frame that is found starts at or before the end that is read after it.
            frameEnd = segment.seek(from);
            limit = segment.end();
            at = frameEnd;
            return true;
        }

        private void end() {
            nextSegment = segments.length;
            limit = frameEnd;
            at = frameEnd;
        }
    }
}
