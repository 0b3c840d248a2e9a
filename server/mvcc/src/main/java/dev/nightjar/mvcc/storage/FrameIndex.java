/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * A sparse index from revisions to frame offsets in one segment, with an entry about every {@link #STRIDE_BYTES}.
 * Supports one writer and concurrent readers.
 */
public final class FrameIndex {

    /** Short enough to scan in microseconds; long enough to keep the index at 0.1% of the segment. */
    static final int STRIDE_BYTES = 16 << 10;

    private static final int INITIAL_ENTRIES = 16;

    /** Pairs of (revision before the frame, frame offset). Published by the write to {@link #count}. */
    private volatile long[] entries = new long[2 * INITIAL_ENTRIES];

    private volatile int count;
    private long nextOffset;

    /** Indexes a frame, unless it is within a stride of the last indexed one. */
    public void add(long revisionBefore, long offset) {
        if (offset < nextOffset) {
            return;
        }
        int pos = count;
        long[] target = entries;
        if (2 * pos == target.length) {
            target = Arrays.copyOf(target, 2 * target.length);
            entries = target;
        }
        target[2 * pos] = revisionBefore;
        target[2 * pos + 1] = offset;
        count = pos + 1;
        nextOffset = offset + STRIDE_BYTES;
    }

    int encodedBytes() {
        return Integer.BYTES + 2 * count * Long.BYTES;
    }

    void encode(ByteBuffer target) {
        int entryCount = count;
        target.putInt(entryCount);
        target.asLongBuffer().put(entries, 0, 2 * entryCount);
        target.position(target.position() + 2 * entryCount * Long.BYTES);
    }

    /** Reverses {@link #encode}. Malformed input causes a runtime exception. */
    static FrameIndex decode(ByteBuffer source) {
        FrameIndex index = new FrameIndex();
        int entryCount = source.getInt();
        int bytes = Math.multiplyExact(entryCount, 2 * Long.BYTES);
        long[] read = new long[2 * Math.max(entryCount, INITIAL_ENTRIES)];
        source.slice(source.position(), bytes)
                .order(source.order())
                .asLongBuffer()
                .get(read, 0, 2 * entryCount);
        source.position(source.position() + bytes);
        index.entries = read;
        index.count = entryCount;
        index.nextOffset = entryCount == 0 ? 0 : read[2 * entryCount - 1] + STRIDE_BYTES;
        return index;
    }

    /** Returns the offset of the last indexed frame that only lower revisions precede, or 0 if there is none. */
    public long seek(long revision) {
        return lastBelow(0, revision);
    }

    /** Returns the offset of the last indexed frame at or before {@code offset}, or 0 if there is none. */
    public long floor(long offset) {
        return lastBelow(1, offset + 1);
    }

    /** @param field 0 to compare revisions, 1 to compare offsets */
    private long lastBelow(int field, long bound) {
        int low = 0;
        int high = count;
        long[] source = entries;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (source[2 * middle + field] < bound) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low == 0 ? 0 : source[2 * low - 1];
    }
}
