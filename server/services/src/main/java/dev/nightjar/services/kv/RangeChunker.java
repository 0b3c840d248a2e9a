/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.RangeCursor.ReadTooLargeException;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.wire.RawCall;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;

/**
 * Reads a range at one revision and encodes it as a sequence of {@code RangeStreamResponse} messages. Only the last one
 * carries the header, {@code count} and {@code more}. Used by one thread at a time.
 */
interface RangeChunker extends AutoCloseable {

    /**
     * The result of a read.
     *
     * @param message a framed message, which the receiver must send or release; empty if more memory is needed
     * @param neededBytes the memory to repeat the read with, or 0
     */
    record Chunk(ByteBuf message, boolean last, long neededBytes) {
        Chunk(ByteBuf message, boolean last) {
            this(message, last, 0);
        }

        static Chunk needs(long bytes) {
            return new Chunk(Unpooled.EMPTY_BUFFER, false, bytes);
        }
    }

    /**
     * Reads the next chunk. Must not be called on an event loop.
     *
     * @param maxBytes the memory for the chunk, which ends with the key that brings it to half of that
     * @throws RevisionCompactedException if the revision has been compacted
     * @throws FutureRevisionException if the revision is above the published revision
     * @throws ReadTooLargeException if there is not enough memory to sort the range
     */
    Chunk next(RawCall call, int maxBytes);

    /** Returns what this chunker keeps from being reclaimed. Thread-safe. */
    Retention retention();

    @Override
    void close();
}
