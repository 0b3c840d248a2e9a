/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.segment;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * An in-memory cache of CRC32C values for the 4 KiB blocks of one segment. Thread-safe.
 *
 * <p>Large values and rows are protected on disk only by the checksum of their frame, which can be megabytes long. The
 * first read verifies the frames around them and caches the checksum of each block; later reads verify only the blocks
 * they touch. The cache takes 0.1% of the segment's size.
 *
 * <p>A block that differs from the cache is merely a miss, after which the frames decide. Missing entries, the growing
 * last block and racing updates therefore need no handling.
 */
final class BlockChecksums {
    private static final int BLOCK_BYTES = 4096;

    private volatile int[] checksums = {};

    /** Returns the first offset that the block containing {@code offset} covers. */
    static long blockStart(long offset) {
        return Math.max(SegmentHeader.BYTES, offset - offset % BLOCK_BYTES);
    }

    /** Returns the end of the block that contains the last byte before {@code end}, at most {@code limit}. */
    static long blockEnd(long end, long limit) {
        return Math.min(limit, Math.ceilDiv(end, BLOCK_BYTES) * BLOCK_BYTES);
    }

    /** Returns whether all blocks that overlap the range match the cache; {@code limit} is the end of the segment. */
    boolean matches(MemorySegment memory, long from, long to, long limit) {
        int[] cached = checksums;
        for (long pos = blockStart(from); pos < to; pos = blockEnd(pos + 1, limit)) {
            int block = (int) (pos / BLOCK_BYTES);
            if (block >= cached.length || cached[block] != checksum(memory, pos, limit)) {
                return false;
            }
        }
        return true;
    }

    /**
     * Caches the blocks that are entirely within the range.
     *
     * @param verification throws if the range is corrupt; runs after the checksums are computed, so that bytes which
     *     change in between are not cached as valid
     */
    void load(MemorySegment memory, long from, long to, long limit, Runnable verification) {
        long start = blockStart(from) == from ? from : blockEnd(from, limit);
        int first = (int) (start / BLOCK_BYTES);
        int[] computed = new int[(int) ((to - from) / BLOCK_BYTES) + 2];
        int count = 0;
        for (long pos = start; pos < to && blockEnd(pos + 1, limit) <= to; pos = blockEnd(pos + 1, limit)) {
            computed[count++] = checksum(memory, pos, limit);
        }
        verification.run();
        int[] cached = checksums;
        if (cached.length < first + count) {
            cached = Arrays.copyOf(cached, (int) Math.ceilDiv(memory.byteSize(), BLOCK_BYTES));
        }
        System.arraycopy(computed, 0, cached, first, count);
        checksums = cached;
    }

    private static int checksum(MemorySegment memory, long start, long limit) {
        CRC32C crc = new CRC32C();
        crc.update(memory.asSlice(start, blockEnd(start + 1, limit) - start).asByteBuffer());
        return (int) crc.getValue();
    }
}
