/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.bbolt;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/**
 * A page of a tree with those that belong to it. Whatever it says is checked before it is followed.
 *
 * @param id its id; that of the page around it if it stands behind the head of a bucket
 * @param bytes all of it
 * @param flags of {@link PageFormat}
 * @param count how many elements it has
 */
record Page(long id, MemorySegment bytes, int flags, int count) {

    static final int HEAD_BYTES = 16;

    static final int ELEMENT_BYTES = 16;

    static final int BRANCH = 0x01;

    static final int LEAF = 0x02;

    static final int META = 0x04;

    static final int FREE_LIST = 0x10;

    /** Flag of a leaf element whose value is the head of a bucket. */
    static final int BUCKET = 1;

    /** Length of a bucket's head: id of the tree's first page, and a number that nobody uses here. */
    static final int BUCKET_HEAD_BYTES = 16;

    static final int ID = 0;

    static final int FLAGS = 8;

    static final int COUNT = 10;

    static final int OVERFLOW = 12;

    static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    static final ValueLayout.OfShort SHORT = ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    /** The page at the start of some bytes, which are long enough for its head. */
    static Page of(long id, MemorySegment bytes) throws MalformedDatabaseException {
        int flags = Short.toUnsignedInt(bytes.get(SHORT, FLAGS));
        int count = Short.toUnsignedInt(bytes.get(SHORT, COUNT));
        if (flags != LEAF && flags != BRANCH) {
            throw MalformedDatabaseException.at(id, "it is not part of a tree");
        }
        if (HEAD_BYTES + (long) ELEMENT_BYTES * count > bytes.byteSize()) {
            throw MalformedDatabaseException.at(id, "it has no room for its " + count + " elements");
        }
        return new Page(id, bytes, flags, count);
    }

    boolean isLeaf() {
        return flags == LEAF;
    }

    private static long element(int index) {
        return HEAD_BYTES + (long) ELEMENT_BYTES * index;
    }

    private long number(int index, int field) {
        return Integer.toUnsignedLong(bytes.get(INT, element(index) + field));
    }

    /** Like bbolt, reads keys beyond its limit for writing: backups by earlier versions may have such names. */
    byte[] key(int index) throws MalformedDatabaseException {
        int field = isLeaf() ? 4 : 0;
        long length = number(index, field + 4);
        return part(element(index) + number(index, field), length).toArray(ValueLayout.JAVA_BYTE);
    }

    /** The value of a leaf's element, where it lies. */
    MemorySegment value(int index) throws MalformedDatabaseException {
        return part(element(index) + number(index, 4) + number(index, 8), number(index, 12));
    }

    private MemorySegment part(long start, long length) throws MalformedDatabaseException {
        if (start + length > bytes.byteSize() || length > Integer.MAX_VALUE) {
            throw MalformedDatabaseException.at(id, "an element ends behind it");
        }
        return bytes.asSlice(start, length);
    }

    /** Whether the value of a leaf's element is the head of a bucket. */
    boolean isBucket(int index) {
        return (number(index, 0) & BUCKET) != 0;
    }

    /** The page below a branch's element. */
    long below(int index) {
        return bytes.get(LONG, element(index) + 8);
    }
}
