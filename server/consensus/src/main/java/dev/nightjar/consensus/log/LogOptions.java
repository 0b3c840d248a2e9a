/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.consensus.LogObserver;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/**
 * Settings of a {@link RaftLog}.
 *
 * @param segmentBytes maximum segment size
 * @param fsync whether appends are fsynced; if false, power loss can lose acknowledged entries
 * @param nanoClock monotonic clock in nanoseconds
 * @param observer receives write and fsync latencies
 * @param background preallocates the next segment and deletes old ones
 */
public record LogOptions(
        int segmentBytes, boolean fsync, LongSupplier nanoClock, LogObserver observer, Executor background) {

    /** The first segment is small so that a new member starts quickly. Each later one doubles in size. */
    public static final int FIRST_SEGMENT_BYTES = 1 << 20;

    /** Offsets within a segment are 32 bits wide. */
    public static final int MAX_SEGMENT_BYTES = 1 << 30;

    public LogOptions {
        if (segmentBytes < 4096 || segmentBytes > MAX_SEGMENT_BYTES) {
            throw new IllegalArgumentException("segmentBytes out of range: " + segmentBytes);
        }
    }

    int nextSegmentBytes(long previousBytes) {
        return (int) Math.min(segmentBytes, Math.max(FIRST_SEGMENT_BYTES, 2 * previousBytes));
    }
}
