/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.consensus.LogCorruptException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A read cache that prefetches for sequential readers: replay at startup and lagging followers. Thread-safe and
 * lock-free.
 *
 * <p>It holds a few chunks of segments. A miss directly after a cached chunk replaces it with a large chunk; any other
 * miss loads a small one, so random reads stay cheap. A chunk contains only records that were complete when it was
 * read, and truncating its segment invalidates it.
 */
final class ReadAhead {
    /** Enough for replay or for a few followers. */
    private static final int CHUNKS = 4;

    private static final int SMALL_BYTES = 4096;
    private static final int LARGE_BYTES = 256 << 10;

    private final AtomicReferenceArray<@Nullable Chunk> chunks = new AtomicReferenceArray<>(CHUNKS);
    private final AtomicInteger nextVictim = new AtomicInteger();

    /**
     * Cached bytes of a segment.
     *
     * @param truncationEpoch {@link RaftSegment#truncationEpoch} before the bytes were read
     * @param start file offset of the bytes
     */
    private record Chunk(RaftSegment segment, int truncationEpoch, long start, ByteBuffer bytes) {
        long end() {
            return start + bytes.limit();
        }
    }

    /** Reads the record at {@code offset}, which must exist. */
    LogRecord read(RaftSegment segment, long offset, long index, Supplier<String> name) throws IOException {
        int victim = -1;
        for (int i = 0; i < CHUNKS; i++) {
            Chunk chunk = chunks.get(i);
            if (chunk == null || chunk.segment != segment || chunk.truncationEpoch != segment.truncationEpoch()) {
                continue;
            }
            if (contains(chunk, offset)) {
                return decode(chunk, offset, index, name);
            }
            // The record follows the chunk or straddles its end.
            if (offset > chunk.start && offset <= chunk.end()) {
                victim = i;
            }
        }
        boolean sequential = victim >= 0;
        if (!sequential) {
            victim = Math.floorMod(nextVictim.getAndIncrement(), CHUNKS);
        }
        Chunk chunk = load(segment, offset, sequential ? LARGE_BYTES : SMALL_BYTES, index, name);
        if (chunk.bytes.capacity() <= LARGE_BYTES) { // a larger chunk is a single record, and would only pin memory
            chunks.set(victim, chunk);
        }
        return decode(chunk, offset, index, name);
    }

    /** Returns whether the chunk contains the entire record. */
    private static boolean contains(Chunk chunk, long offset) {
        if (offset < chunk.start || offset + LogRecord.HEADER_BYTES > chunk.end()) {
            return false;
        }
        int length = chunk.bytes.getInt((int) (offset - chunk.start));
        return LogRecord.isValidLength(length) && offset + LogRecord.PREFIX_BYTES + length <= chunk.end();
    }

    private static Chunk load(RaftSegment segment, long offset, int maxBytes, long index, Supplier<String> name)
            throws IOException {
        // Read the epoch first, so that a concurrent truncation invalidates the chunk.
        int truncationEpoch = segment.truncationEpoch();
        Chunk chunk = load(segment, truncationEpoch, offset, (int) Math.min(maxBytes, segment.endOffset() - offset));
        if (chunk.bytes.limit() < LogRecord.HEADER_BYTES || !LogRecord.isValidLength(chunk.bytes.getInt(0))) {
            throw new LogCorruptException(name.get(), offset, "invalid record header for entry " + index);
        }
        if (!contains(chunk, offset)) {
            chunk = load(segment, truncationEpoch, offset, LogRecord.PREFIX_BYTES + chunk.bytes.getInt(0));
        }
        if (!contains(chunk, offset)) {
            throw new LogCorruptException(name.get(), offset, "entry " + index + " is truncated");
        }
        return chunk;
    }

    private static Chunk load(RaftSegment segment, int truncationEpoch, long offset, int bytes) throws IOException {
        ByteBuffer buffer = ByteBuffer.allocate(Math.max(bytes, LogRecord.HEADER_BYTES));
        segment.file.readFully(buffer, offset);
        return new Chunk(segment, truncationEpoch, offset, buffer.flip());
    }

    private static LogRecord decode(Chunk chunk, long offset, long index, Supplier<String> name) throws IOException {
        int pos = (int) (offset - chunk.start);
        if (!LogRecord.hasValidChecksum(chunk.bytes, pos) || LogRecord.indexAt(chunk.bytes, pos) != index) {
            throw new LogCorruptException(name.get(), offset, "entry " + index + " is damaged");
        }
        return LogRecord.decode(chunk.bytes, pos);
    }

    /** Evicts the chunks of a deleted segment. */
    void evict(RaftSegment segment) {
        for (int i = 0; i < CHUNKS; i++) {
            Chunk chunk = chunks.get(i);
            if (chunk != null && chunk.segment == segment) {
                chunks.compareAndSet(i, chunk, null);
            }
        }
    }
}
