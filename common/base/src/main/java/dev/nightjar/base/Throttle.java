/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import java.time.Duration;

/**
 * Spaces out deferrable work so that it leaves CPU time and disk bandwidth to client writes.
 *
 * <p>The work runs in slices. After a slice that took {@code t}, the next one is delayed by {@code delayFactor * t}, up
 * to a maximum ({@code --max-throttle-delay}). There is no delay while the store is idle, that is, when no write has
 * been seen for 50 ms. The caller reads the clock and does the waiting. Not thread-safe.
 */
public final class Throttle {
    /** The default of {@code --max-throttle-delay}. */
    public static final Duration DEFAULT_MAX_DELAY = Duration.ofMillis(5);

    private static final long IDLE_NANOS = Duration.ofMillis(50).toNanos();

    private final int delayFactor;
    private final long maxDelayNanos;
    private long lastWritePosition;
    private long lastWriteNanos;
    private boolean writing;
    private long sliceEndNanos;
    private long delayNanos;

    /**
     * @param delayFactor the delay as a multiple of a slice's duration; 1 limits the work to half of the time
     * @param maxDelay the longest delay; zero disables the throttle
     */
    public Throttle(int delayFactor, Duration maxDelay) {
        this.delayFactor = delayFactor;
        this.maxDelayNanos = maxDelay.toNanos();
    }

    /**
     * Records a slice that has just ended and starts the delay for the next one.
     *
     * @param writePosition a counter that advances with client writes, such as the revision or the commit index
     */
    public void record(long sliceNanos, long writePosition, long nowNanos) {
        if (writePosition != lastWritePosition) {
            lastWritePosition = writePosition;
            lastWriteNanos = nowNanos;
            writing = true;
        } else if (nowNanos - lastWriteNanos >= IDLE_NANOS) {
            writing = false;
        }
        sliceEndNanos = nowNanos;
        delayNanos = writing ? Math.min(delayFactor * sliceNanos, maxDelayNanos) : 0;
    }

    /** Returns how long the next slice must still wait, or 0 if it may start. */
    public long remainingNanos(long nowNanos) {
        return delayNanos == 0 ? 0 : Math.max(0, delayNanos - (nowNanos - sliceEndNanos));
    }

    /** Ends the current delay. */
    public void reset() {
        delayNanos = 0;
    }
}
