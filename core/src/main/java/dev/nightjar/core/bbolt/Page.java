/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.bbolt;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/**
 * A page of a tree with those that belong to it. Whatever it says is checked before it is followed.
 *
 * @param id its id; that of the page around it if it stands behind the head of a bucket
 * @param bytes all of it
 * @param flags of {@link PageFormat}
 * @param count how many elements it has
 */
record Page(long id, MemorySegment bytes, int flags, int count) {

    /** The page at the start of some bytes, which are long enough for its head. */
    static Page of(long id, MemorySegment bytes) throws MalformedDatabaseException {
        int flags = Short.toUnsignedInt(bytes.get(PageFormat.SHORT, PageFormat.FLAGS));
        int count = Short.toUnsignedInt(bytes.get(PageFormat.SHORT, PageFormat.COUNT));
        if (flags != PageFormat.LEAF && flags != PageFormat.BRANCH) {
            throw MalformedDatabaseException.at(id, "it is not part of a tree");
        }
        if (PageFormat.HEAD_BYTES + (long) PageFormat.ELEMENT_BYTES * count > bytes.byteSize()) {
            throw MalformedDatabaseException.at(id, "it has no room for its " + count + " elements");
        }
        return new Page(id, bytes, flags, count);
    }

    boolean isLeaf() {
        return flags == PageFormat.LEAF;
    }

    private static long element(int index) {
        return PageFormat.HEAD_BYTES + (long) PageFormat.ELEMENT_BYTES * index;
    }

    private long number(int index, int field) {
        return Integer.toUnsignedLong(bytes.get(PageFormat.INT, element(index) + field));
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
        return (number(index, 0) & PageFormat.BUCKET) != 0;
    }

    /** The page below a branch's element. */
    long below(int index) {
        return bytes.get(PageFormat.LONG, element(index) + 8);
    }
}
