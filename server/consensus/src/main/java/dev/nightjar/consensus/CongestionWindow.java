/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import java.time.Duration;

/**
 * Limits the bytes in flight to what the path delivers within a target latency. Not thread-safe.
 *
 * <p>A fixed limit is either too small for a long, fast link, or lets seconds of data queue up on a slow one, where
 * requests time out and lease traffic waits behind it. This limit doubles per round trip while it is in use and
 * responses arrive within the target, and shrinks by half of the bytes of each late response.
 */
public final class CongestionWindow {

    /** The initial and smallest limit. */
    public static final long MIN_BYTES = 1 << 20;

    private final long maxBytes;
    private final long targetNanos;
    private long limitBytes;
    private long bytesInFlight;

    /**
     * @param maxBytes the largest limit
     * @param electionTimeout a third of it is the target latency, because operators scale it with the round-trip time
     */
    public CongestionWindow(long maxBytes, Duration electionTimeout) {
        this.maxBytes = maxBytes;
        this.targetNanos = electionTimeout.toNanos() / 3;
        this.limitBytes = Math.min(MIN_BYTES, maxBytes);
    }

    /** Returns whether the sender must wait. Otherwise it may send one more message of any size. */
    public boolean isFull() {
        return bytesInFlight >= limitBytes;
    }

    public long bytesInFlight() {
        return bytesInFlight;
    }

    /** Adds a message to the bytes in flight. */
    public void onSent(int bytes) {
        bytesInFlight += bytes;
    }

    /** Removes a message that was acknowledged {@code latencyNanos} after it was sent. */
    public void onAcknowledged(int bytes, long latencyNanos) {
        if (latencyNanos > targetNanos) {
            onFailed(bytes);
            return;
        }
        if (bytesInFlight >= limitBytes / 2) {
            limitBytes = Math.min(maxBytes, limitBytes + bytes);
        }
        bytesInFlight -= bytes;
    }

    /** Removes a message that was rejected or lost. */
    public void onFailed(int bytes) {
        limitBytes = Math.max(Math.min(MIN_BYTES, maxBytes), limitBytes - bytes / 2);
        bytesInFlight -= bytes;
    }
}
