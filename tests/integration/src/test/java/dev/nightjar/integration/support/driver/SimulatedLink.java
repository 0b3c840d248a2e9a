/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** The faults of one direction of a network path. All connections on the path share them. Thread-safe. */
final class SimulatedLink {
    private static final int PACKET_BYTES = 1500;

    private volatile boolean cut;
    private volatile boolean dropping;
    private volatile long delayNanos;

    /** Zero if the bandwidth is unlimited. */
    private long bytesPerSecond;

    private long queueEmptyAtNanos;

    /** Holds data back until {@link #heal}, as TCP retransmission would do. */
    void cut() {
        cut = true;
    }

    /** Loses data. A connection that has lost data stays silent in this direction. */
    void drop() {
        dropping = true;
    }

    void delay(Duration delay) {
        delayNanos = delay.toNanos();
    }

    /** Sends all data through a FIFO queue that drains at this rate. */
    synchronized void throttle(long bitsPerSecond) {
        bytesPerSecond = bitsPerSecond / Byte.SIZE;
        queueEmptyAtNanos = System.nanoTime();
    }

    synchronized void heal() {
        cut = false;
        dropping = false;
        delayNanos = 0;
        bytesPerSecond = 0;
        notifyAll();
    }

    boolean isCut() {
        return cut;
    }

    boolean isDropping() {
        return dropping;
    }

    long delayNanos() {
        return delayNanos;
    }

    synchronized void awaitUncut() throws InterruptedException {
        while (cut) {
            wait();
        }
    }

    /** Returns how many of the available bytes to send at once. On a throttled link, connections take turns of 10 ms. */
    synchronized int chunkBytes(int available) {
        return bytesPerSecond == 0
                ? available
                : Math.min(available, Math.max(PACKET_BYTES, (int) (bytesPerSecond / 100)));
    }

    /** Queues a chunk and returns the time at which it has been transmitted. */
    synchronized long enqueue(int bytes) {
        long now = System.nanoTime();
        if (bytesPerSecond == 0) {
            return now;
        }
        queueEmptyAtNanos =
                now + Math.max(0, queueEmptyAtNanos - now) + TimeUnit.SECONDS.toNanos(bytes) / bytesPerSecond;
        return queueEmptyAtNanos;
    }
}
