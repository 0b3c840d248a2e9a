/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.bbolt;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * The content of a meta page.
 *
 * <pre>
 *    0 magic (4)        4 version (4)     8 page size (4)    12 flags (4)
 *   16 root page (8)   24 unused (8)     32 freelist (8)     40 page count (8)
 *   48 transaction (8) 56 FNV-1a of the preceding bytes (8)
 * </pre>
 *
 * @param root root page of the tree of buckets
 * @param freeList page of the freelist, or {@link #NO_FREE_LIST}
 */
record Meta(int pageBytes, long root, long freeList, long pages, long transaction) {

    /** There is no freelist: every unreachable page is free. */
    static final long NO_FREE_LIST = -1;

    static final int BYTES = 64;

    private static final int MAGIC = 0xED0CDAED;
    private static final int VERSION = 2;
    private static final int CHECKSUM = 56;
    private static final long FNV_OFFSET_BASIS = 0xcbf29ce484222325L;
    private static final long FNV_PRIME = 0x100000001b3L;
    private static final int MIN_PAGE_BYTES = 1 << 10;
    static final int MAX_PAGE_BYTES = 1 << 24;

    /** Writes the content without the page header. */
    void encode(ByteBuffer target, int pos) {
        ByteBuffer bytes = target.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        bytes.putInt(pos, MAGIC).putInt(pos + 4, VERSION).putInt(pos + 8, pageBytes);
        bytes.putLong(pos + 16, root).putLong(pos + 32, freeList).putLong(pos + 40, pages);
        bytes.putLong(pos + 48, transaction);
        bytes.putLong(pos + CHECKSUM, checksum(MemorySegment.ofBuffer(bytes.clear()), pos));
    }

    /** Decodes the meta page at a file offset, or returns null if it is invalid. */
    static @Nullable Meta decode(MemorySegment file, long page) {
        long pos = page + BboltPage.HEADER_BYTES;
        if (file.byteSize() - pos < BYTES
                || file.get(BboltPage.INT, pos) != MAGIC
                || file.get(BboltPage.INT, pos + 4) != VERSION) {
            return null;
        }
        int pageBytes = file.get(BboltPage.INT, pos + 8);
        boolean validPageSize =
                pageBytes >= MIN_PAGE_BYTES && pageBytes <= MAX_PAGE_BYTES && Integer.bitCount(pageBytes) == 1;
        if (file.get(BboltPage.LONG, pos + CHECKSUM) != checksum(file, pos) || !validPageSize) {
            return null;
        }
        return new Meta(
                pageBytes,
                file.get(BboltPage.LONG, pos + 16),
                file.get(BboltPage.LONG, pos + 32),
                file.get(BboltPage.LONG, pos + 40),
                file.get(BboltPage.LONG, pos + 48));
    }

    /** Returns the newer of the file's valid meta pages, or null if both are invalid. */
    static @Nullable Meta find(MemorySegment file) {
        Meta first = decode(file, 0);
        Meta second = null;
        if (first != null) {
            second = decode(file, first.pageBytes);
        }
        for (int size = MIN_PAGE_BYTES; first == null && second == null && size <= MAX_PAGE_BYTES; size *= 2) {
            Meta found = decode(file, size);
            second = found != null && found.pageBytes == size ? found : null;
        }
        return first == null || (second != null && second.transaction > first.transaction) ? second : first;
    }

    private static long checksum(MemorySegment bytes, long start) {
        long hash = FNV_OFFSET_BASIS;
        for (int i = 0; i < CHECKSUM; i++) {
            hash = (hash ^ (bytes.get(ValueLayout.JAVA_BYTE, start + i) & 0xff)) * FNV_PRIME;
        }
        return hash;
    }
}
