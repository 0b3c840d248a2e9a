/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.segment;

import dev.nightjar.fs.PageCache;
import dev.nightjar.mvcc.storage.FrameFormat;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;

/**
 * Counts dropped changes as garbage of their segments. The size of a change is stored only in its record, and
 * compaction drops changes in key order, so the addresses are queued and the records are then read in log order. Not
 * thread-safe. The caller keeps the segments mapped during a step.
 */
public final class ReleaseQueue {
    /** A step touches about this many bytes of pages. */
    private static final int STEP_BYTES = 2 << 20;

    /** A record counts as at least this much, which bounds the CPU time of a step. */
    private static final int MIN_RECORD_BYTES = 512;

    private final NavigableMap<Segment, Pending> pending = new TreeMap<>(
            Comparator.comparingInt((Segment segment) -> segment.header().firstSequence())
                    .thenComparingInt(segment -> segment.header().fileId()));

    private final AtomicLong heapBytes = new AtomicLong();

    /** Returns the size of the queue. Thread-safe. */
    public long heapBytes() {
        return heapBytes.get();
    }

    /** Queues a change, unless its file is gone. Reads nothing. */
    public void add(SegmentTable table, long address) {
        Segment segment = table.find(RecordAddress.fileId(address));
        if (segment != null) {
            Pending queued = pending.computeIfAbsent(segment, Pending::new);
            long before = queued.dropped.heapBytes();
            queued.add(RecordAddress.offset(address));
            heapBytes.addAndGet(queued.dropped.heapBytes() - before);
        }
    }

    /**
     * Releases the next changes, but none from {@code endRevision} on.
     *
     * @param onReleased receives their sizes
     * @return whether the step was cut short by its size limit
     */
    public boolean step(long endRevision, LongConsumer onReleased) {
        return step(List.copyOf(pending.keySet()), endRevision, onReleased);
    }

    /** Like {@link #step(long, LongConsumer)}, for some of the segments. */
    public boolean step(List<Segment> segments, long endRevision, LongConsumer onReleased) {
        long budget = STEP_BYTES;
        for (Segment segment : segments) {
            Pending next = pending.get(segment);
            if (next == null) {
                continue;
            }
            long end = endRevision > segment.lastRevision() ? Long.MAX_VALUE : segment.seek(endRevision);
            while (!next.dropped.isEmpty() && next.dropped.first() < end) {
                if (budget <= 0) {
                    return true;
                }
                budget -= Math.clamp(next.advance(onReleased), MIN_RECORD_BYTES, PageCache.PAGE_BYTES);
            }
            if (next.dropped.isEmpty()) {
                pending.remove(segment);
                heapBytes.addAndGet(-next.dropped.heapBytes());
            }
        }
        return false;
    }

    /** The queued changes of one segment, and a cursor over its records. */
    private static final class Pending {
        private final Segment segment;
        private final DroppedRecords dropped = new DroppedRecords();
        private long pos;
        private long frameEnd;

        Pending(Segment segment) {
            this.segment = segment;
        }

        void add(long offset) {
            dropped.add(offset, segment.end());
            pos = 0;
            frameEnd = 0;
        }

        /** Reads one record, releases it if it is the first queued one, and returns how far the cursor has moved. */
        long advance(LongConsumer onReleased) {
            long start = pos;
            long first = dropped.first();
            if (dropped.isExact()) {
                pos = first;
            } else {
                while (frameEnd <= Math.max(first, pos)) {
                    long frame = Math.max(frameEnd, segment.frameAtOrBefore(first));
                    frameEnd = frame + segment.frameHeader(frame).totalBytes();
                    pos = frame + FrameFormat.HEADER_BYTES;
                }
            }
            StoredRecord record = segment.read(pos);
            if (pos >= first) {
                dropped.removeFirst();
                segment.usage().release(record);
                onReleased.accept(record.totalBytes());
            }
            pos += record.totalBytes();
            return pos - start;
        }
    }
}
