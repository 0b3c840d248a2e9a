/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.fs.FileHandle;
import java.io.Closeable;
import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;

/** One file of the Raft log. The log thread appends and truncates; any thread may read. */
final class RaftSegment implements Closeable {
    final RaftSegmentHeader header;
    final FileHandle file;
    private final OffsetTable offsets = new OffsetTable();

    /** The preallocated size. Records beyond it grow the file. */
    private final long limitBytes;

    /** Offset of the next record. */
    private volatile long endOffset = RaftSegmentHeader.BYTES;

    /** Odd while a truncation is in progress. */
    private final AtomicInteger truncationEpoch = new AtomicInteger();

    RaftSegment(RaftSegmentHeader header, FileHandle file, long limitBytes) {
        this.header = header;
        this.file = file;
        this.limitBytes = limitBytes;
    }

    long firstIndex() {
        return header.firstIndex();
    }

    /** Returns the index of the last record, or {@code firstIndex() - 1} if the segment is empty. */
    long lastIndex() {
        return header.firstIndex() + offsets.size() - 1;
    }

    long endOffset() {
        return endOffset;
    }

    long limitBytes() {
        return limitBytes;
    }

    /** Returns whether a record of this size fits at {@code offset}. The first record always fits. */
    boolean fits(long offset, long bytes) {
        return offset + bytes <= limitBytes || offset == RaftSegmentHeader.BYTES;
    }

    /** Makes a durable record visible to readers. */
    void addRecord(int offset, int recordBytes) {
        endOffset = (long) offset + recordBytes;
        offsets.add(offset);
    }

    /** Returns the offset of a record, or -1 if it is not in this segment. */
    long offsetOf(long index) {
        long ordinal = index - firstIndex();
        return ordinal < 0 || ordinal >= offsets.size() ? -1 : offsets.get((int) ordinal);
    }

    /**
     * Returns a counter that changes before and after each truncation. Bytes read under one value are stale under
     * another.
     */
    int truncationEpoch() {
        return truncationEpoch.get();
    }

    /** Durably removes all records after {@code lastIndexKept}. */
    void truncateSuffix(long lastIndexKept) throws IOException {
        int kept = (int) (lastIndexKept - firstIndex() + 1);
        if (kept >= offsets.size()) {
            return;
        }
        long end = offsets.get(kept);
        truncationEpoch.incrementAndGet();
        offsets.truncate(kept);
        endOffset = end;
        file.setSize(end);
        file.sync();
        truncationEpoch.incrementAndGet();
    }

    @Override
    public void close() throws IOException {
        file.close();
    }

    /**
     * The record offsets of one segment. Written by the log thread; any thread may {@link #get} an ordinal below a
     * {@link #size} that it has read.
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

        void truncate(int newSize) {
            size = newSize;
            chunks = Arrays.copyOf(chunks, (newSize + CHUNK - 1) >>> CHUNK_BITS);
        }
    }
}
