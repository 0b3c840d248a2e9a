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
    private static final int PIECES = 4;

    private static final int SMALL_BYTES = 4096;
    private static final int LARGE_BYTES = 256 << 10;

    private final AtomicReferenceArray<@Nullable Piece> pieces = new AtomicReferenceArray<>(PIECES);
    private final AtomicInteger nextVictim = new AtomicInteger();

    /**
     * Cached bytes of a segment.
     *
     * @param cuts {@link Segment#cuts} before the bytes were read
     * @param start file offset of the bytes
     */
    private record Piece(Segment segment, int cuts, long start, ByteBuffer bytes) {
        long end() {
            return start + bytes.limit();
        }
    }

    /** Reads the record at {@code offset}, which must exist. */
    LogRecord read(Segment segment, long offset, long index, Supplier<String> name) throws IOException {
        int victim = -1;
        for (int i = 0; i < PIECES; i++) {
            Piece piece = pieces.get(i);
            if (piece == null || piece.segment != segment || piece.cuts != segment.cuts()) {
                continue;
            }
            if (holds(piece, offset)) {
                return decode(piece, offset, index, name);
            }
            // The record follows the chunk or straddles its end.
            if (offset > piece.start && offset <= piece.end()) {
                victim = i;
            }
        }
        boolean sequential = victim >= 0;
        if (!sequential) {
            victim = Math.floorMod(nextVictim.getAndIncrement(), PIECES);
        }
        Piece piece = load(segment, offset, sequential ? LARGE_BYTES : SMALL_BYTES, index, name);
        pieces.set(victim, piece);
        return decode(piece, offset, index, name);
    }

    /** Returns whether the chunk contains the entire record. */
    private static boolean holds(Piece piece, long offset) {
        if (offset < piece.start || offset + LogRecord.HEADER_BYTES > piece.end()) {
            return false;
        }
        int length = piece.bytes.getInt((int) (offset - piece.start));
        return LogRecord.isPossibleLength(length) && offset + LogRecord.PREFIX_BYTES + length <= piece.end();
    }

    private static Piece load(Segment segment, long offset, int wanted, long index, Supplier<String> name)
            throws IOException {
        // Read the epoch first, so that a concurrent truncation invalidates the chunk.
        int cuts = segment.cuts();
        Piece piece = load(segment, cuts, offset, (int) Math.min(wanted, segment.endOffset() - offset));
        if (piece.bytes.limit() < LogRecord.HEADER_BYTES || !LogRecord.isPossibleLength(piece.bytes.getInt(0))) {
            throw new LogCorruptException(name.get(), offset, "invalid record header for entry " + index);
        }
        if (!holds(piece, offset)) {
            piece = load(segment, cuts, offset, LogRecord.PREFIX_BYTES + piece.bytes.getInt(0));
        }
        if (!holds(piece, offset)) {
            throw new LogCorruptException(name.get(), offset, "entry " + index + " is truncated");
        }
        return piece;
    }

    private static Piece load(Segment segment, int cuts, long offset, int bytes) throws IOException {
        ByteBuffer buffer = ByteBuffer.allocate(Math.max(bytes, LogRecord.HEADER_BYTES));
        segment.file.readFully(buffer, offset);
        return new Piece(segment, cuts, offset, buffer.flip());
    }

    private static LogRecord decode(Piece piece, long offset, long index, Supplier<String> name) throws IOException {
        int at = (int) (offset - piece.start);
        if (!LogRecord.isWhole(piece.bytes, at) || LogRecord.indexAt(piece.bytes, at) != index) {
            throw new LogCorruptException(name.get(), offset, "entry " + index + " is damaged");
        }
        return LogRecord.decode(piece.bytes, at);
    }

    /** Evicts the chunks of a deleted segment. */
    void forget(Segment segment) {
        for (int i = 0; i < PIECES; i++) {
            Piece piece = pieces.get(i);
            if (piece != null && piece.segment == segment) {
                pieces.compareAndSet(i, piece, null);
            }
        }
    }
}
