/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage;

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
final class SegmentTable implements RecordStore.Snapshot {

    /** In log order, without gaps. */
    private final Segment[] order;
    /** Open-addressed by file id, at most half full. */
    private final @Nullable Segment[] byFile;

    private final RefCount references = new RefCount();
    private final Runnable onRelease;
    private volatile boolean hasDeletedFiles;

    /** A table whose segments are unmapped by their owner. */
    SegmentTable(List<Segment> order) {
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
    List<Segment> segments() {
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

    int count() {
        return order.length;
    }

    Segment get(int index) {
        return order[index];
    }

    Segment last() {
        return order[order.length - 1];
    }

    /** Index of the segment with a sequence. */
    int indexOfSequence(int sequence) {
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
    @Nullable
    Segment find(int fileId) {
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
}
