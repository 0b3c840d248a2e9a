/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import java.util.concurrent.atomic.AtomicLong;

/**
 * What waits for clients that do not read, over all connections of a port, and how much of it a stream may have. Any
 * thread.
 *
 * <p>A stream may have a quarter of what is left of the budget queued. So a few slow clients have as much as their own
 * limits allow, and thousands have little each:
 *
 * <pre>
 *   budget 128 MiB, streams that take all they may:   100      1 MiB each (their own limit)
 *                                                   1,000    130 KiB each
 *                                                  10,000     32 KiB each
 * </pre>
 *
 * <p>{@link #LEAST_BYTES} a stream may have whatever others do: it is about one piece, and a stream that reads goes on
 * by pieces.
 */
public final class UnreadBytes {
    static final int LEAST_BYTES = 32 << 10;

    private static final int SHARE = 4;

    /**
     * No more than that part of the direct memory: twice the budget may be queued, and the rest is for those who read.
     */
    private static final int PART_OF_MEMORY = 8;

    private final long budgetBytes;
    private final AtomicLong queuedBytes = new AtomicLong();

    UnreadBytes(long budgetBytes) {
        this.budgetBytes = budgetBytes;
    }

    /** With the budget wanted, or what a process with so much direct memory can bear. */
    public static UnreadBytes of(long wantedBytes, long directMemory) {
        return new UnreadBytes(Math.min(wantedBytes, directMemory / PART_OF_MEMORY));
    }

    long queuedBytes() {
        return queuedBytes.get();
    }

    /** Bytes were queued, or have left if the number is negative. */
    void add(long bytes) {
        queuedBytes.addAndGet(bytes);
    }

    /**
     * Whether so much waits that connections with much of it get no more: however small a share is, thousands of
     * streams with a piece of a megabyte each are too much.
     */
    boolean isSpent() {
        return queuedBytes.get() > 2 * budgetBytes;
    }

    /** What one stream may have queued now. */
    long share() {
        return Math.max(LEAST_BYTES, (budgetBytes - queuedBytes.get()) / SHARE);
    }
}
