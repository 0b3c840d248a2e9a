/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.kv;

import dev.nightjar.core.mvcc.FutureRevisionException;
import dev.nightjar.core.mvcc.RangeCursor.ReadTooLargeException;
import dev.nightjar.core.mvcc.RevisionCompactedException;
import dev.nightjar.wire.RawCall;
import io.netty.buffer.ByteBuf;

/**
 * Reads a range at one revision and encodes it as a sequence of {@code RangeStreamResponse} messages. Only the last one
 * carries the header, {@code count} and {@code more}. Used by one thread at a time.
 */
interface RangeChunker extends AutoCloseable {

    /** A framed message, which the receiver must send or release. */
    record Chunk(ByteBuf message, boolean last) {}

    /**
     * Reads the next chunk. Must not be called on an event loop.
     *
     * @throws RevisionCompactedException if the revision has been compacted
     * @throws FutureRevisionException if the revision is above the published revision
     * @throws ReadTooLargeException if there is not enough memory to sort the range
     */
    Chunk next(RawCall call);

    /** Returns whether the unread chunks delay a compaction or keep deleted files on disk. Thread-safe. */
    boolean blocksCompaction();

    @Override
    void close();
}
