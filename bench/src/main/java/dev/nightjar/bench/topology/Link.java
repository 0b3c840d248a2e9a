/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.topology;

import dev.nightjar.bench.driver.Delays;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** A simulated network link, whose bandwidth all connections share in both directions. Thread-safe. */
final class Link {
    /** The link queues what it can transmit in this time, like a router's buffer. */
    private static final long MAX_QUEUE_NANOS = Duration.ofMillis(100).toNanos();

    private static final int PACKET_BYTES = 1500;

    private volatile long oneWayNanos;
    private volatile long nanosPerByte;

    /** When the queue has drained. Guarded by this. */
    private long emptyAtNanos = System.nanoTime();

    Link(Duration oneWay) {
        delay(oneWay);
    }

    void delay(Duration oneWay) {
        oneWayNanos = oneWay.toNanos();
    }

    void throttle(long bitsPerSecond) {
        nanosPerByte = TimeUnit.SECONDS.toNanos(Byte.SIZE) / bitsPerSecond;
    }

    /** Returns how much a connection may send before the others get their share. */
    int maxChunkBytes() {
        return nanosPerByte == 0 ? Integer.MAX_VALUE : PACKET_BYTES;
    }

    /** Waits for space in the queue, and returns the time at which the bytes arrive. */
    long send(int bytes) throws InterruptedException {
        long sentNanos = enqueue(bytes);
        Delays.waitUntil(sentNanos - MAX_QUEUE_NANOS);
        return sentNanos + oneWayNanos;
    }

    private synchronized long enqueue(int bytes) {
        long now = System.nanoTime();
        emptyAtNanos = now + Math.max(0, emptyAtNanos - now) + bytes * nanosPerByte;
        return emptyAtNanos;
    }
}
