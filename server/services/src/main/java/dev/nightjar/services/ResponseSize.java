/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.wire.memory.CallAccount;

/**
 * The memory that a response needs before it is built.
 *
 * @param queueBytes the expected share of its connection's send queue; 0 for a small response
 * @param minBytes the smallest amount of the server's memory that is worth waiting for
 * @param maxBytes the most bytes that are built at once; this amount is reserved if it is free
 * @param cursorBytes the heap for the addresses that a cursor buffers or sorts, until the client has read them
 */
public record ResponseSize(long queueBytes, long minBytes, long maxBytes, long cursorBytes) {
    public static final ResponseSize SMALL = new ResponseSize(0, 0, 0, 0);

    /** For a response that cannot be sent in chunks. */
    public static ResponseSize exactly(long bytes) {
        return new ResponseSize(0, bytes, bytes, 0);
    }

    /** For a response that is built much later, and so reserves none of the server's memory yet. */
    public static ResponseSize queued(long bytes) {
        return new ResponseSize(bytes, 0, 0, 0);
    }

    /** For a response that is sent in chunks if it is larger than {@code minBytes} and memory is low. */
    public static ResponseSize chunked(long minBytes, long bytes, long cursorBytes) {
        return Math.max(bytes, cursorBytes) <= CallAccount.EXEMPT_BYTES
                ? SMALL
                : new ResponseSize(
                        bytes > CallAccount.SMALL_BYTES ? bytes : 0,
                        Math.clamp(bytes, 1, minBytes),
                        bytes,
                        cursorBytes);
    }
}
