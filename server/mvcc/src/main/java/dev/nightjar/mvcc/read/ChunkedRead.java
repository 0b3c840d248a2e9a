/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.read;

import java.nio.ByteBuffer;

/**
 * A part of a response whose length is known in advance and which is copied out in chunks. Not thread-safe, except for
 * {@link #retention}.
 */
public interface ChunkedRead extends AutoCloseable {

    /** Returns the total length in bytes. */
    long bytes();

    /** Returns whether all bytes have been copied. */
    boolean isDone();

    /**
     * Copies the next chunk. May leave a few bytes of the buffer unused.
     *
     * @param target a direct buffer with at least {@link RangeCursor#MAX_FIELD_HEADER_BYTES} remaining
     */
    void copy(ByteBuffer target);

    /** Returns what this read keeps from being reclaimed. Thread-safe. */
    Retention retention();

    /** Releases all resources. Idempotent. */
    @Override
    void close();
}
