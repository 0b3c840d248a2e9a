/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.segment;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.mvcc.storage.Backlog;
import dev.nightjar.mvcc.storage.FrameFormat;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The {@link Backlog} of a segment log: the newest run of segments that are unmerged, or kept from before a merge. */
final class SegmentBacklog implements Backlog {
    private final Supplier<SegmentTable> current;
    private final Function<Segment, SegmentTable> retainer;

    @GuardedBy("this")
    private final List<Kept> kept = new ArrayList<>();

    @GuardedBy("this")
    private long afterIndex = Long.MAX_VALUE;

    /** @param table holds only the source of a merge */
    private record Kept(SegmentTable table, long lastIndex) {}

    /**
     * @param current acquires the current table
     * @param retainer acquires a table of one segment
     */
    SegmentBacklog(Supplier<SegmentTable> current, Function<Segment, SegmentTable> retainer) {
        this.current = current;
        this.retainer = retainer;
    }

    synchronized void beforeMerge(List<Segment> sources) {
        try (SegmentTable table = current.get()) {
            for (Segment source : sources) {
                Segment next = table.get(table.indexOfSequence(source.header().lastSequence() + 1));
                if (!source.header().isMerged() && indexBefore(next) > afterIndex) {
                    kept.add(new Kept(retainer.apply(source), indexBefore(next)));
                }
            }
        }
    }

    @Override
    public synchronized void retainAfter(long index) {
        afterIndex = index;
        for (Kept segment : List.copyOf(kept)) {
            if (segment.lastIndex <= index) {
                kept.remove(segment);
                segment.table.close();
            }
        }
    }

    @Override
    public synchronized long deletedBytes() {
        return kept.stream().mapToLong(segment -> segment.table.deletedBytes()).sum();
    }

    @Override
    public synchronized @Nullable Frames open(long index, FrameInfo last, Runnable onClose) {
        SegmentTable newest = current.get();
        List<SegmentTable> tables = new ArrayList<>(List.of(newest));
        for (Kept segment : kept) {
            segment.table.retain();
            tables.add(segment.table);
        }
        Map<Integer, Segment> bySequence = new HashMap<>();
        tables.stream()
                .flatMap(table -> table.segments().stream())
                .filter(segment -> !segment.header().isMerged())
                .forEach(segment -> bySequence.put(segment.header().firstSequence(), segment));
        List<Segment> run = new ArrayList<>();
        for (Segment segment = bySequence.get(newest.last().header().firstSequence());
                segment != null;
                segment = bySequence.get(segment.header().firstSequence() - 1)) {
            run.add(segment);
            if (indexBefore(segment) <= index) {
                return new Cursor(run.reversed(), index, last, () -> {
                    tables.forEach(SegmentTable::close);
                    onClose.run();
                });
            }
        }
        tables.forEach(SegmentTable::close);
        return null;
    }

    private static long indexBefore(Segment segment) {
        return segment.header().before().appliedIndex();
    }

    private static final class Cursor implements Frames {
        private final List<Segment> segments;
        private final long afterIndex;
        private final FrameInfo last;
        private final Runnable onClose;

        private FrameInfo before;
        private int segment;

        // Offsets of the next record and of the end of its frame; 0 before the first frame.
        private long pos;
        private long frameEnd;

        Cursor(List<Segment> segments, long afterIndex, FrameInfo last, Runnable onClose) {
            this.segments = segments;
            this.afterIndex = afterIndex;
            this.last = last;
            this.onClose = onClose;
            this.before = segments.getFirst().header().before();
        }

        @Override
        public FrameInfo before() {
            return before;
        }

        @Override
        public FrameInfo last() {
            return last;
        }

        @Override
        public @Nullable FrameInfo nextFrame() {
            if (frameEnd == 0) {
                frameEnd = segments.getFirst().seekIndex(afterIndex);
            }
            while (segment < segments.size()) {
                if (frameEnd == segments.get(segment).end()) {
                    segment++;
                    frameEnd = SegmentHeader.BYTES;
                    continue;
                }
                FrameFormat.Header frame = segments.get(segment).frameHeader(frameEnd);
                if (frame.info().appliedIndex() > last.appliedIndex()) {
                    return null;
                }
                pos = frameEnd + FrameFormat.HEADER_BYTES;
                frameEnd += frame.totalBytes();
                if (frame.info().appliedIndex() > afterIndex) {
                    return frame.info();
                }
                before = frame.info();
            }
            return null;
        }

        @Override
        public @Nullable StoredRecord nextRecord() {
            if (pos == frameEnd) {
                return null;
            }
            StoredRecord record = segments.get(segment).readInBulk(pos);
            pos += record.totalBytes();
            return record;
        }

        @Override
        public void rewind() {
            segment = 0;
            frameEnd = 0;
        }

        @Override
        public void close() {
            onClose.run();
        }
    }
}
