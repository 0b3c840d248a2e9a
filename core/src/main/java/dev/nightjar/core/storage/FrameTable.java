/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Where to start looking for a revision in a segment: about every {@link #STRIDE_BYTES} the offset of a frame and the
 * newest revision before it. One thread adds; any thread looks up.
 */
public final class FrameTable {

    /** Short enough to be walked in microseconds, long enough that the table is a thousandth of the segment. */
    static final int STRIDE_BYTES = 16 << 10;

    private static final int INITIAL_ENTRIES = 16;

    /** Pairs of revision and offset; replaced when full, published by the write of {@link #count}. */
    private volatile long[] entries = new long[2 * INITIAL_ENTRIES];

    private volatile int count;
    private long nextOffset;

    /** Notes a frame, if it lies far enough behind the one noted last. */
    public void add(long revisionBefore, long offset) {
        if (offset < nextOffset) {
            return;
        }
        int at = count;
        long[] target = entries;
        if (2 * at == target.length) {
            target = Arrays.copyOf(target, 2 * target.length);
            entries = target;
        }
        target[2 * at] = revisionBefore;
        target[2 * at + 1] = offset;
        count = at + 1;
        nextOffset = offset + STRIDE_BYTES;
    }

    int encodedBytes() {
        return Integer.BYTES + 2 * count * Long.BYTES;
    }

    void encode(ByteBuffer target) {
        int noted = count;
        target.putInt(noted);
        target.asLongBuffer().put(entries, 0, 2 * noted);
        target.position(target.position() + 2 * noted * Long.BYTES);
    }

    /** Reads what {@link #encode} wrote; throws a runtime exception if it is something else. */
    static FrameTable decode(ByteBuffer source) {
        FrameTable table = new FrameTable();
        int noted = source.getInt();
        int bytes = Math.multiplyExact(noted, 2 * Long.BYTES);
        long[] read = new long[2 * Math.max(noted, INITIAL_ENTRIES)];
        source.slice(source.position(), bytes)
                .order(source.order())
                .asLongBuffer()
                .get(read, 0, 2 * noted);
        source.position(source.position() + bytes);
        table.entries = read;
        table.count = noted;
        table.nextOffset = noted == 0 ? 0 : read[2 * noted - 1] + STRIDE_BYTES;
        return table;
    }

    /** Offset of the last noted frame before which every revision is below {@code revision}; 0 if there is none. */
    public long seek(long revision) {
        return lastBelow(0, revision);
    }

    /** Offset of the last noted frame that starts at or before {@code offset}; 0 if there is none. */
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
