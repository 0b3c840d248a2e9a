/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.segment;

import dev.nightjar.mvcc.storage.FrameFormat;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.RefCount;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * An immutable, reference-counted list of a log's segments. They stay mapped while a reference is held, even after
 * their files are deleted. Thread-safe.
 *
 * <p>During a merge, the log order contains the merged segment, while its <i>retired</i> sources can still be read by
 * address.
 */
public final class SegmentTable implements RecordStore.Snapshot {

    /** In log order, without gaps. */
    private final Segment[] order;
    /** Open-addressed by file id, at most half full. */
    private final @Nullable Segment[] byFile;

    private final List<Segment> retired;
    private final RefCount references = new RefCount();
    private final Runnable onRelease;
    private final AtomicLong deletedBytes = new AtomicLong();

    /** Creates a table whose segments the caller unmaps. */
    public SegmentTable(List<Segment> order) {
        this(order, List.of(), () -> {});
    }

    /** @param onRelease runs when the last reference to this table, or to one derived from it, is released */
    SegmentTable(List<Segment> order, List<Segment> retired, Runnable onRelease) {
        this.onRelease = onRelease;
        this.retired = List.copyOf(retired);
        this.order = order.toArray(Segment[]::new);
        this.byFile = new Segment[Integer.highestOneBit(4 * (order.size() + retired.size()))];
        order.forEach(this::addToIndex);
        retired.forEach(this::addToIndex);
    }

    private void addToIndex(Segment segment) {
        int slot = segment.header().fileId() & (byFile.length - 1);
        while (byFile[slot] != null) {
            slot = (slot + 1) & (byFile.length - 1);
        }
        byFile[slot] = segment;
    }

    SegmentTable with(Segment added) {
        List<Segment> extended = new ArrayList<>(Arrays.asList(order));
        extended.add(added);
        return new SegmentTable(extended, retired, onRelease);
    }

    /** Returns a table in which a merged segment replaces its sources, which become retired. */
    SegmentTable replace(List<Segment> sources, Segment merged) {
        List<Segment> changed = new ArrayList<>(Arrays.asList(order));
        int pos = changed.indexOf(sources.getFirst());
        changed.subList(pos, pos + sources.size()).clear();
        changed.add(pos, merged);
        return new SegmentTable(changed, sources, onRelease);
    }

    SegmentTable withoutRetired() {
        return new SegmentTable(Arrays.asList(order), List.of(), onRelease);
    }

    /** Returns the same segments with a new reference count. */
    SegmentTable copy() {
        return new SegmentTable(Arrays.asList(order), retired, onRelease);
    }

    /** Returns all segments, including retired ones, in no particular order. */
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

    void markFileDeleted(Segment segment) {
        deletedBytes.addAndGet(segment.end());
    }

    @Override
    public void retain() {
        references.retain();
    }

    @Override
    public long deletedBytes() {
        return deletedBytes.get();
    }

    @Override
    public void close() {
        if (references.release()) {
            onRelease.run();
        }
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

    /** Returns the approximate size of the log before a revision. Reads no mapped bytes. */
    public long bytesBefore(long revision) {
        int containing = floorIndex(SegmentHeader::firstRevision, revision);
        long bytes = order[containing].seek(revision);
        for (int i = 0; i < containing; i++) {
            bytes += order[i].end();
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

    /** Returns the index of the segment that contains a sequence number. */
    public int indexOfSequence(int sequence) {
        return floorIndex(SegmentHeader::firstSequence, sequence);
    }

    /** Returns the index of the last segment whose key is at most {@code value}, or 0 if there is none. */
    private int floorIndex(ToLongFunction<SegmentHeader> key, long value) {
        int low = 1;
        int high = order.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (key.applyAsLong(order[middle].header()) <= value) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low - 1;
    }

    /** Returns the segment with a file ID, or null if it is gone. */
    public @Nullable Segment find(int fileId) {
        for (int slot = fileId & (byFile.length - 1); ; slot = (slot + 1) & (byFile.length - 1)) {
            Segment segment = byFile[slot];
            if (segment == null || segment.header().fileId() == fileId) {
                return segment;
            }
        }
    }

    @Override
    public @Nullable StoredRecord read(long address) {
        Segment segment = find(RecordAddress.fileId(address));
        return segment == null ? null : segment.read(RecordAddress.offset(address));
    }

    @Override
    public RecordStore.Cursor cursor(long from, long to) {
        return new SegmentCursor(order, floorIndex(SegmentHeader::firstRevision, from), from, to);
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

    /** Iterates over the changes in a revision range across segments. */
    private static final class SegmentCursor implements RecordStore.Cursor {

        private final Segment[] segments;
        private final long from;
        private final long to;

        private int nextSegment;

        // Offsets of the next record, the end of its frame, and the readable end of its segment.
        private long pos;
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
            while (pos < frameEnd || nextFrame()) {
                StoredRecord record = segments[nextSegment - 1].readInBulk(pos);
                pos += record.totalBytes();
                if (record.type().isChange() && record.revision() >= from) {
                    if (record.revision() <= to) {
                        return record;
                    }
                    end();
                }
            }
            return null;
        }

        /** Advances to the next non-empty frame that may hold a revision in range. */
        private boolean nextFrame() {
            while (frameEnd < limit || nextSegment()) {
                if (frameEnd == limit) {
                    continue; // an empty segment
                }
                FrameFormat.Header frame = segments[nextSegment - 1].frameHeader(frameEnd);
                pos = frameEnd + FrameFormat.HEADER_BYTES;
                frameEnd += frame.totalBytes();
                if (frame.info().revision() < from) {
                    pos = frameEnd;
                } else if (pos < frameEnd) {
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
            // Seek before reading the end, so that the frame starts at or before it.
            frameEnd = segment.seek(from);
            limit = segment.end();
            pos = frameEnd;
            return true;
        }

        private void end() {
            nextSegment = segments.length;
            limit = frameEnd;
            pos = frameEnd;
        }
    }
}
