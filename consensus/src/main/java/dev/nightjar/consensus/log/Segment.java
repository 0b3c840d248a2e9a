/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.common.fs.FileHandle;
import java.io.Closeable;
import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;

/** One file of the log. The log thread appends and cuts; any thread reads. */
final class Segment implements Closeable {
    final SegmentHeader header;
    final FileHandle file;
    private final OffsetTable offsets = new OffsetTable();

    /** The file's size as it was prepared; records past it grow the file. */
    private final long limitBytes;

    /** Where the next record goes. Changed by the log thread. */
    private volatile long endOffset = SegmentHeader.BYTES;

    /** Odd while the suffix is being cut. Changed by the log thread. */
    private final AtomicInteger cuts = new AtomicInteger();

    Segment(SegmentHeader header, FileHandle file, long limitBytes) {
        this.header = header;
        this.file = file;
        this.limitBytes = limitBytes;
    }

    long firstIndex() {
        return header.firstIndex();
    }

    /** The index of the last record, or the one before the first if there is none. */
    long lastIndex() {
        return header.firstIndex() + offsets.size() - 1;
    }

    long endOffset() {
        return endOffset;
    }

    long limitBytes() {
        return limitBytes;
    }

    /**
     * Whether another {@code bytes} behind {@code offset} belong into this file. A record larger than any file does if
     * it is the first.
     */
    boolean hasRoom(long offset, long bytes) {
        return offset + bytes <= limitBytes || offset == SegmentHeader.BYTES;
    }

    /** Takes note of a record that is in the file. Its bytes are durable when this is called. */
    void added(int offset, int recordBytes) {
        endOffset = (long) offset + recordBytes;
        offsets.add(offset);
    }

    /** The offset of a record, or -1 if the segment does not hold it. */
    long offsetOf(long index) {
        long ordinal = index - firstIndex();
        return ordinal < 0 || ordinal >= offsets.size() ? -1 : offsets.get((int) ordinal);
    }

    /**
     * Changes before and after the suffix is cut. What was read under one value must not be used under another: the
     * place may hold another entry by then.
     */
    int cuts() {
        return cuts.get();
    }

    /** Cuts everything behind {@code lastIndexKept}, durably. */
    void truncateSuffix(long lastIndexKept) throws IOException {
        int kept = (int) (lastIndexKept - firstIndex() + 1);
        if (kept >= offsets.size()) {
            return;
        }
        long end = offsets.get(kept);
        cuts.incrementAndGet();
        offsets.truncate(kept);
        endOffset = end;
        file.setSize(end);
        file.sync();
        cuts.incrementAndGet();
    }

    @Override
    public void close() throws IOException {
        file.close();
    }

    /**
     * The offsets of the records of one segment, four bytes each. Written by the log thread; {@link #get} may be called
     * by any thread for an ordinal below a {@link #size} that it has read.
     */
    private static final class OffsetTable {
        private static final int CHUNK_BITS = 12;
        private static final int CHUNK = 1 << CHUNK_BITS;

        private volatile int[][] chunks = new int[0][];
        private volatile int size;

        int size() {
            return size;
        }

        int get(int ordinal) {
            return chunks[ordinal >>> CHUNK_BITS][ordinal & (CHUNK - 1)];
        }

        /** Adds an offset; readers see it at once. */
        void add(int offset) {
            int ordinal = size;
            int chunk = ordinal >>> CHUNK_BITS;
            int[][] all = chunks;
            if (chunk == all.length) {
                all = Arrays.copyOf(all, chunk + 1);
                all[chunk] = new int[CHUNK];
                chunks = all;
            }
            all[chunk][ordinal & (CHUNK - 1)] = offset;
            size = ordinal + 1;
        }

        /** Forgets all offsets from {@code newSize} on. */
        void truncate(int newSize) {
            size = newSize;
            chunks = Arrays.copyOf(chunks, (newSize + CHUNK - 1) >>> CHUNK_BITS);
        }
    }
}
