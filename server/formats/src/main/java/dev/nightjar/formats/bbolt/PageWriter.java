/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.bbolt;

import dev.nightjar.formats.bbolt.Bucket.Pair;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;

/** Assigns consecutive IDs to pages and encodes them into a buffer, or only counts them. Not thread-safe. */
final class PageWriter {

    /** etcd's page size on most machines. Readers take it from the meta page. */
    static final int PAGE_BYTES = 4096;

    static final int META_PAGES = 2;

    /** A buffer that has grown beyond this is dropped once it is consumed. */
    private static final int RETAINED_BYTES = 1 << 20;

    private static final int INITIAL_BYTES = 16 * PAGE_BYTES;

    private final boolean countOnly;
    private long nextId = META_PAGES;

    /** The encoded bytes that have not been consumed, up to {@link #length}. */
    private byte[] bytes = new byte[INITIAL_BYTES];

    /** A little-endian view of {@link #bytes}. */
    private ByteBuffer buffer = littleEndian(bytes);

    private int length;

    PageWriter(boolean countOnly) {
        this.countOnly = countOnly;
    }

    /** A branch element. */
    record Child(byte[] key, long page) implements Pair {
        @Override
        public int valueLength() {
            return 0;
        }

        @Override
        public void writeValue(byte[] target, int pos) {}
    }

    /** A leaf element whose value is a bucket header. */
    record BucketHeader(byte[] key, byte[] value) implements Pair {
        @Override
        public int valueLength() {
            return value.length;
        }

        @Override
        public void writeValue(byte[] target, int pos) {
            System.arraycopy(value, 0, target, pos, value.length);
        }
    }

    /** Returns the space that an element takes in a page. */
    static long bytes(Pair element) {
        return (long) BboltPage.ELEMENT_BYTES + element.key().length + element.valueLength();
    }

    /** Returns the number of pages so far, including the meta pages. */
    long pages() {
        return nextId;
    }

    /** Returns the buffer, which is valid up to {@link #writtenBytes}. */
    byte[] written() {
        return bytes;
    }

    int writtenBytes() {
        return length;
    }

    /** Empties the buffer after its content has been consumed. */
    void clear() {
        length = 0;
        if (bytes.length > RETAINED_BYTES) {
            bytes = new byte[INITIAL_BYTES];
            buffer = littleEndian(bytes);
        }
    }

    void writeMetaPages(Meta meta) {
        for (int id = 0; id < META_PAGES; id++) {
            int start = reserve(PAGE_BYTES);
            writeHeader(start, id, BboltPage.META, 0);
            new Meta(meta.pageBytes(), meta.root(), meta.freeList(), meta.pages(), meta.transaction() - id)
                    .encode(buffer, start + BboltPage.HEADER_BYTES);
        }
    }

    /**
     * Writes a page with as many overflow pages as it needs, and returns its ID.
     *
     * @param elementBytes total size of the elements
     */
    long writePage(int flags, List<Pair> elements, long elementBytes) {
        long id = nextId;
        long count = Math.ceilDiv(BboltPage.HEADER_BYTES + elementBytes, PAGE_BYTES);
        nextId += count;
        if (!countOnly) {
            int start = reserve(Math.toIntExact(count * PAGE_BYTES));
            writeHeader(start, id, flags, elements.size());
            buffer.putInt(start + BboltPage.OVERFLOW, (int) count - 1);
            writeElements(flags, start + BboltPage.HEADER_BYTES, elements);
        }
        return id;
    }

    private void writeElements(int flags, int start, List<Pair> elements) {
        int pos = start;
        int data = start + BboltPage.ELEMENT_BYTES * elements.size();
        for (Pair element : elements) {
            byte[] key = element.key();
            int valueLength = element.valueLength();
            if (flags == BboltPage.BRANCH) {
                buffer.putInt(pos, data - pos).putInt(pos + 4, key.length);
                buffer.putLong(pos + 8, ((Child) element).page());
            } else {
                buffer.putInt(pos, element instanceof BucketHeader ? BboltPage.BUCKET : 0);
                buffer.putInt(pos + 4, data - pos).putInt(pos + 8, key.length).putInt(pos + 12, valueLength);
            }
            buffer.put(data, key);
            element.writeValue(bytes, data + key.length);
            data += key.length + valueLength;
            pos += BboltPage.ELEMENT_BYTES;
        }
    }

    private void writeHeader(int start, long id, int flags, int count) {
        buffer.putLong(start + BboltPage.ID, id);
        buffer.putShort(start + BboltPage.FLAGS, (short) flags);
        buffer.putShort(start + BboltPage.COUNT, (short) count);
    }

    /** Appends zeros to the buffer and returns their offset. */
    private int reserve(int count) {
        int start = length;
        int end = Math.addExact(start, count);
        if (end > bytes.length) {
            bytes = Arrays.copyOf(bytes, Math.clamp(2L * bytes.length, end, Integer.MAX_VALUE - 8));
            buffer = littleEndian(bytes);
        }
        Arrays.fill(bytes, start, end, (byte) 0);
        length = end;
        return start;
    }

    private static ByteBuffer littleEndian(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }
}
