/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.bbolt;

import dev.nightjar.core.bbolt.Bucket.Pair;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;

/**
 * Gives pages their ids, in the order in which they come, and writes them into a buffer, or only counts them. One
 * thread.
 */
final class PageWriter {

    /** That of etcd on most machines; whoever reads finds it in the file. */
    static final int PAGE_BYTES = 4096;

    static final int META_PAGES = 2;

    /** A buffer that a large value has blown up beyond this is given back. */
    private static final int RETAINED_BYTES = 1 << 20;

    private static final int FIRST_BYTES = 16 * PAGE_BYTES;

    private final boolean onlyCounts;
    private long nextId = META_PAGES;

    /** What has been written and not been taken, up to {@link #length}. */
    private byte[] bytes = new byte[FIRST_BYTES];

    /** The same bytes. */
    private ByteBuffer buffer = numbers(bytes);

    private int length;

    PageWriter(boolean onlyCounts) {
        this.onlyCounts = onlyCounts;
    }

    /** A page that is to be found from the one above it. */
    record Child(byte[] key, long page) implements Pair {
        @Override
        public int valueLength() {
            return 0;
        }

        @Override
        public void writeValue(byte[] target, int at) {}
    }

    /** The head of a bucket. */
    record BucketHead(byte[] key, byte[] value) implements Pair {
        @Override
        public int valueLength() {
            return value.length;
        }

        @Override
        public void writeValue(byte[] target, int at) {
            System.arraycopy(value, 0, target, at, value.length);
        }
    }

    /** Bytes that an element takes in a page. */
    static long bytes(Pair element) {
        return (long) Page.ELEMENT_BYTES + element.key().length + element.valueLength();
    }

    /** Pages so far, with the meta pages. */
    long pages() {
        return nextId;
    }

    /** What has been written and not been taken, up to {@link #writtenBytes}. */
    byte[] written() {
        return bytes;
    }

    int writtenBytes() {
        return length;
    }

    /** All that was written has been taken. */
    void taken() {
        length = 0;
        if (bytes.length > RETAINED_BYTES) {
            bytes = new byte[FIRST_BYTES];
            buffer = numbers(bytes);
        }
    }

    /** Writes both meta pages. */
    void metaPages(Meta meta) {
        for (int id = 0; id < META_PAGES; id++) {
            int start = room(PAGE_BYTES);
            head(start, id, Page.META, 0);
            new Meta(meta.pageBytes(), meta.root(), meta.freeList(), meta.pages(), meta.transaction() - id)
                    .encode(buffer, start + Page.HEAD_BYTES);
        }
    }

    /**
     * Writes a page, with as many behind it as it needs.
     *
     * @param elementBytes of all elements
     * @return its id
     */
    long page(int flags, List<Pair> elements, long elementBytes) {
        long id = nextId;
        long count = Math.ceilDiv(Page.HEAD_BYTES + elementBytes, PAGE_BYTES);
        nextId += count;
        if (!onlyCounts) {
            int start = room(Math.toIntExact(count * PAGE_BYTES));
            head(start, id, flags, elements.size());
            buffer.putInt(start + Page.OVERFLOW, (int) count - 1);
            elements(flags, start + Page.HEAD_BYTES, elements);
        }
        return id;
    }

    private void elements(int flags, int start, List<Pair> elements) {
        int at = start;
        int data = start + Page.ELEMENT_BYTES * elements.size();
        for (Pair element : elements) {
            byte[] key = element.key();
            int valueLength = element.valueLength();
            if (flags == Page.BRANCH) {
                buffer.putInt(at, data - at).putInt(at + 4, key.length);
                buffer.putLong(at + 8, ((Child) element).page());
            } else {
                buffer.putInt(at, element instanceof BucketHead ? Page.BUCKET : 0);
                buffer.putInt(at + 4, data - at).putInt(at + 8, key.length).putInt(at + 12, valueLength);
            }
            buffer.put(data, key);
            element.writeValue(bytes, data + key.length);
            data += key.length + valueLength;
            at += Page.ELEMENT_BYTES;
        }
    }

    private void head(int start, long id, int flags, int count) {
        buffer.putLong(start + Page.ID, id);
        buffer.putShort(start + Page.FLAGS, (short) flags);
        buffer.putShort(start + Page.COUNT, (short) count);
    }

    /** Makes room behind what has been written; returns where it begins. */
    private int room(int more) {
        int start = length;
        int end = Math.addExact(start, more);
        if (end > bytes.length) {
            bytes = Arrays.copyOf(bytes, Math.clamp(2L * bytes.length, end, Integer.MAX_VALUE - 8));
            buffer = numbers(bytes);
        }
        Arrays.fill(bytes, start, end, (byte) 0);
        length = end;
        return start;
    }

    private static ByteBuffer numbers(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }
}
