/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Operations on keys, which are ordered lexicographically as unsigned bytes. Page buffers are little-endian. */
public final class KeyBytes {

    private static final VarHandle LONG_IN_ARRAY =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private KeyBytes() {}

    /** Returns four bytes of a key, starting at {@code offset}, as a zero-padded big-endian number. */
    static int head(byte[] key, int offset) {
        int head = 0;
        for (int i = 0; i < Integer.BYTES; i++) {
            head = (head << Byte.SIZE) | (offset + i < key.length ? key[offset + i] & 0xff : 0);
        }
        return head;
    }

    /** Returns eight bytes of a key, starting at {@code offset}, as a zero-padded big-endian number. */
    static long longHead(byte[] key, int offset) {
        if (key.length - offset >= Long.BYTES) {
            return (long) LONG_IN_ARRAY.get(key, offset);
        }
        long head = 0;
        for (int i = 0; i < Long.BYTES; i++) {
            head = (head << Byte.SIZE) | (offset + i < key.length ? key[offset + i] & 0xff : 0);
        }
        return head;
    }

    /** Compares {@code length} bytes of a page with the suffix of a key that starts at {@code offset}. */
    static int compare(ByteBuffer page, int position, int length, byte[] key, int offset) {
        int keyLength = key.length - offset;
        int common = Math.min(length, keyLength);
        int i = mismatch(page, position, key, offset, common);
        if (i < common) {
            return Integer.compare(page.get(position + i) & 0xff, key[offset + i] & 0xff);
        }
        return Integer.compare(length, keyLength);
    }

    /** Returns 0 if the key starts with the prefix stored in the page; otherwise compares the prefix with the key. */
    static int comparePrefix(ByteBuffer page, int position, int length, byte[] key) {
        int common = Math.min(length, key.length);
        int i = mismatch(page, position, key, 0, common);
        if (i < common) {
            return Integer.compare(page.get(position + i) & 0xff, key[i] & 0xff);
        }
        return common == length ? 0 : 1;
    }

    private static int mismatch(ByteBuffer page, int position, byte[] key, int offset, int length) {
        int i = 0;
        while (i <= length - Long.BYTES) {
            long difference = Long.reverseBytes(page.getLong(position + i)) ^ (long) LONG_IN_ARRAY.get(key, offset + i);
            if (difference != 0) {
                return i + Long.numberOfLeadingZeros(difference) / Byte.SIZE;
            }
            i += Long.BYTES;
        }
        while (i < length && page.get(position + i) == key[offset + i]) {
            i++;
        }
        return i;
    }

    /** Returns the length of the common prefix of two keys. */
    static int commonPrefix(byte[] one, byte[] other) {
        int mismatch = Arrays.mismatch(one, other);
        return mismatch < 0 ? one.length : mismatch;
    }

    /** Returns the smallest key greater than {@code key}. */
    public static byte[] successor(byte[] key) {
        return Arrays.copyOf(key, key.length + 1);
    }

    /**
     * Decodes etcd's {@code range_end}, in which an empty value selects the key alone and a single zero byte every key
     * from it on.
     *
     * @return the exclusive upper bound, or null if there is none
     */
    public static byte @Nullable [] upperBound(byte[] key, byte[] rangeEnd) {
        if (rangeEnd.length == 0) {
            return successor(key);
        }
        return rangeEnd.length == 1 && rangeEnd[0] == 0 ? null : rangeEnd;
    }

    /** Returns whether a key is in [from, end); a null {@code end} means no upper bound. */
    public static boolean isInRange(byte[] key, byte[] from, byte @Nullable [] end) {
        return Arrays.compareUnsigned(key, from) >= 0 && (end == null || Arrays.compareUnsigned(key, end) < 0);
    }
}
