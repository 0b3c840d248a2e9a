/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

/**
 * Encodes the location of a record or frame in a {@code long}: the file ID in the upper 32 bits and the offset in the
 * lower 32. Zero means no address, as file IDs start at 1. IDs are never reused, so after a segment merge an old
 * address resolves to nothing and the index must be consulted again.
 *
 * <p>A log <i>position</i> has the same layout, with the segment's sequence number instead of its file ID. Unlike
 * addresses, positions are ordered.
 */
public final class RecordAddress {

    private static final long OFFSET_MASK = 0xffff_ffffL;

    private RecordAddress() {}

    public static long of(int fileId, long offset) {
        return ((long) fileId << Integer.SIZE) | offset;
    }

    public static int fileId(long address) {
        return (int) (address >>> Integer.SIZE);
    }

    public static long offset(long address) {
        return address & OFFSET_MASK;
    }

    /** Returns the exception for an index entry that points into a deleted file. */
    static IllegalStateException deletedFileError(long address) {
        return new IllegalStateException("the index points into a deleted segment: " + Long.toHexString(address));
    }

    public static long position(int sequence, long offset) {
        return ((long) sequence << Integer.SIZE) | offset;
    }

    public static int sequence(long position) {
        return (int) (position >>> Integer.SIZE);
    }
}
