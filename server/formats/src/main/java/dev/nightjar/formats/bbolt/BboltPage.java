/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.bbolt;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/**
 * A branch or leaf page with its overflow pages. All offsets are checked before use. Numbers are little-endian.
 *
 * <pre>
 *   header           0 id (8)       8 flags (2)       10 count (2)        12 overflow pages (4)
 *   leaf element     0 flags (4)    4 key offset (4)   8 key length (4)   12 value length (4)
 *   branch element   0 key offset (4)                  4 key length (4)    8 child page (8)
 * </pre>
 *
 * <p>A key offset is relative to its element, and a value follows its key.
 *
 * @param id the page's ID; for an inline leaf, that of the containing page
 * @param count number of elements
 */
record BboltPage(long id, MemorySegment bytes, int flags, int count) {

    static final int HEADER_BYTES = 16;

    static final int ELEMENT_BYTES = 16;

    static final int BRANCH = 0x01;

    static final int LEAF = 0x02;

    static final int META = 0x04;

    static final int FREE_LIST = 0x10;

    /** Flag of a leaf element whose value is a bucket header. */
    static final int BUCKET = 1;

    /** A bucket header holds the root page and a sequence number, which etcd does not use. */
    static final int BUCKET_HEADER_BYTES = 16;

    static final int ID = 0;

    static final int FLAGS = 8;

    static final int COUNT = 10;

    static final int OVERFLOW = 12;

    static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    static final ValueLayout.OfShort SHORT = ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    /** Parses a page from bytes that are at least as long as a header. */
    static BboltPage of(long id, MemorySegment bytes) throws MalformedDatabaseException {
        int flags = Short.toUnsignedInt(bytes.get(SHORT, FLAGS));
        int count = Short.toUnsignedInt(bytes.get(SHORT, COUNT));
        if (flags != LEAF && flags != BRANCH) {
            throw MalformedDatabaseException.forPage(id, "it is neither a branch nor a leaf");
        }
        if (HEADER_BYTES + (long) ELEMENT_BYTES * count > bytes.byteSize()) {
            throw MalformedDatabaseException.forPage(id, "it is too small for its " + count + " elements");
        }
        return new BboltPage(id, bytes, flags, count);
    }

    boolean isLeaf() {
        return flags == LEAF;
    }

    private static long element(int index) {
        return HEADER_BYTES + (long) ELEMENT_BYTES * index;
    }

    private long unsignedField(int index, int field) {
        return Integer.toUnsignedLong(bytes.get(INT, element(index) + field));
    }

    /** Returns a key. Like bbolt, accepts keys above the write limit. */
    byte[] key(int index) throws MalformedDatabaseException {
        int field = isLeaf() ? 4 : 0;
        long length = unsignedField(index, field + 4);
        return slice(element(index) + unsignedField(index, field), length).toArray(ValueLayout.JAVA_BYTE);
    }

    /** Returns a view of a leaf element's value. */
    MemorySegment value(int index) throws MalformedDatabaseException {
        return slice(element(index) + unsignedField(index, 4) + unsignedField(index, 8), unsignedField(index, 12));
    }

    private MemorySegment slice(long start, long length) throws MalformedDatabaseException {
        if (start + length > bytes.byteSize() || length > Integer.MAX_VALUE) {
            throw MalformedDatabaseException.forPage(id, "an element extends past its end");
        }
        return bytes.asSlice(start, length);
    }

    boolean isBucket(int index) {
        return (unsignedField(index, 0) & BUCKET) != 0;
    }

    /** Returns the page that a branch element points to. */
    long child(int index) {
        return bytes.get(LONG, element(index) + 8);
    }
}
