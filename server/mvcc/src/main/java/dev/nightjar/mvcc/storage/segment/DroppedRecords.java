/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.segment;

import dev.nightjar.mvcc.storage.StoredRecord;
import java.util.Arrays;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * The offsets of a segment's changes that compaction has dropped, but that are not yet counted as garbage. They arrive
 * in key order and leave in file order. Not thread-safe.
 *
 * <p>A small set is kept in an array. A large set is kept in a bitmap, which takes 0.3% of the segment's size, but
 * stores each offset only with the precision of a record header's size.
 */
final class DroppedRecords {
    /** No two records start within this distance. */
    private static final int BYTES_PER_BIT = StoredRecord.HEADER_BYTES;

    /** The offsets, shifted by {@link Integer#MIN_VALUE} so that they sort as signed numbers. */
    private int[] offsets = new int[0];

    private boolean sorted;
    private @Nullable BitSet bitmap;

    /** The index of the first offset in the array, or a lower bound of the first set bit in the bitmap. */
    private int head;

    private int count;

    void add(long offset, long segmentBytes) {
        if (bitmap == null && head + count == offsets.length) {
            grow(bit(segmentBytes));
        }
        if (bitmap == null) {
            offsets[head + count] = (int) (offset + Integer.MIN_VALUE);
            sorted = false;
        } else {
            bitmap.set(bit(offset));
            head = 0;
        }
        count++;
    }

    private void grow(int bitmapBits) {
        if (2L * offsets.length * Integer.SIZE <= bitmapBits) {
            offsets = Arrays.copyOf(offsets, Math.max(2, 2 * offsets.length));
            return;
        }
        BitSet bits = new BitSet(bitmapBits);
        for (int i = head; i < head + count; i++) {
            bits.set(bit(offsetAt(i)));
        }
        bitmap = bits;
        offsets = new int[0];
    }

    long heapBytes() {
        return bitmap == null ? (long) offsets.length * Integer.BYTES : bitmap.size() / Byte.SIZE;
    }

    boolean isEmpty() {
        return count == 0;
    }

    /** Returns whether a record starts exactly at {@link #first}. */
    boolean isExact() {
        return bitmap == null;
    }

    /** Returns an offset such that the first record at or after it is the first one of this non-empty set. */
    long first() {
        if (bitmap != null) {
            head = bitmap.nextSetBit(head);
            return (long) head * BYTES_PER_BIT;
        }
        if (!sorted) {
            Arrays.sort(offsets, head, head + count);
            sorted = true;
        }
        return offsetAt(head);
    }

    /** Removes the record that {@link #first} has just returned. */
    void removeFirst() {
        if (bitmap != null) {
            bitmap.clear(head);
        }
        head++;
        count--;
    }

    private long offsetAt(int index) {
        return (long) offsets[index] - Integer.MIN_VALUE;
    }

    private static int bit(long offset) {
        return (int) (offset / BYTES_PER_BIT);
    }
}
