/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;

/** Protobuf's base-128 varints. */
public final class Varint {

    private static final int MAX_BYTES = 10;

    private Varint() {}

    /** Returns the encoded size of an unsigned value. */
    public static int size(long value) {
        // Seven bits per byte: (bits + 6) / 7, and one byte for zero.
        return (70 - Long.numberOfLeadingZeros(value | 1)) / 7;
    }

    /** Writes a value and returns the position after it. */
    public static int write(ByteBuffer target, int position, long value) {
        long remaining = value;
        int pos = position;
        while ((remaining & ~0x7fL) != 0) {
            target.put(pos++, (byte) (remaining | 0x80));
            remaining >>>= 7;
        }
        target.put(pos++, (byte) remaining);
        return pos;
    }

    /** Writes a value and returns the offset after it. */
    public static long write(MemorySegment target, long offset, long value) {
        long remaining = value;
        long pos = offset;
        while ((remaining & ~0x7fL) != 0) {
            target.set(ValueLayout.JAVA_BYTE, pos++, (byte) (remaining | 0x80));
            remaining >>>= 7;
        }
        target.set(ValueLayout.JAVA_BYTE, pos++, (byte) remaining);
        return pos;
    }

    /** Reads a value, which occupies {@link #size} bytes if it is minimally encoded. */
    public static long read(MemorySegment memory, long offset) {
        long value = 0;
        for (int i = 0; i < MAX_BYTES; i++) {
            byte next = memory.get(ValueLayout.JAVA_BYTE, offset + i);
            value |= (long) (next & 0x7f) << (7 * i);
            if (next >= 0) {
                return value;
            }
        }
        throw new IllegalStateException("unterminated varint at " + offset);
    }
}
