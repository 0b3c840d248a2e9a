/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.maintenance;

import java.util.function.LongSupplier;

/**
 * Raises an alarm when the part of the replicated state that is kept on the heap (leases, leased keys and long keys)
 * grows beyond about half of the heap. Each member checks its own heap, so the smallest one sets the limit.
 *
 * <p>Only growth counts: a deleted long key is freed by a compaction at a later revision, which takes another write.
 * Not thread-safe.
 */
public final class HeapQuota implements Runnable {
    /** What a member needs regardless of its state. */
    private static final long FIXED_BYTES = 32 << 20;

    private final LongSupplier usedBytes;
    private final long limitBytes;
    private final Runnable raiseAlarm;
    private long lastBytes;

    public HeapQuota(LongSupplier usedBytes, long maxHeapBytes, Runnable raiseAlarm) {
        this.usedBytes = usedBytes;
        this.limitBytes = Math.max(maxHeapBytes - FIXED_BYTES, maxHeapBytes / 2) / 2;
        this.raiseAlarm = raiseAlarm;
        this.lastBytes = usedBytes.getAsLong();
    }

    @Override
    public void run() {
        long bytes = usedBytes.getAsLong();
        if (bytes > limitBytes && bytes > lastBytes) {
            raiseAlarm.run();
        }
        lastBytes = bytes;
    }
}
