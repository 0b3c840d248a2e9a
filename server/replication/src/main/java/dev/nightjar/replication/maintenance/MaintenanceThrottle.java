/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import dev.nightjar.base.Throttle;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.replication.admission.QuotaUsage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * The delays between the slices of compactions and merges. Confined to the maintenance thread.
 *
 * <p>Slices are at least {@code --compaction-sleep-interval} apart, and a {@link Throttle} extends that delay while
 * clients write. There are no delays when the work {@linkplain #isUrgent is urgent}.
 */
final class MaintenanceThrottle {
    private static final int THROTTLE_DELAY_FACTOR = 12;

    /** The throttle is bypassed above this much garbage, so that the disk does not fill faster than it is reclaimed. */
    static final long MAX_THROTTLED_GARBAGE_BYTES = 1L << 30;

    /** The throttle is also bypassed once compactions and merges have run for this long without becoming idle. */
    static final long MAX_THROTTLED_NANOS = TimeUnit.SECONDS.toNanos(15);

    private final StoreReader store;
    private final Supplier<QuotaUsage> usage;
    private final CompactionSettings settings;
    private final Throttle throttle;
    private long busySinceNanos;
    private volatile boolean indexNearlyFull;

    MaintenanceThrottle(StoreReader store, Supplier<QuotaUsage> usage, CompactionSettings settings) {
        this.store = store;
        this.usage = usage;
        this.settings = settings;
        this.throttle = new Throttle(THROTTLE_DELAY_FACTOR, settings.maxThrottleDelay());
    }

    /** Thread-safe. */
    void setIndexNearlyFull(boolean nearlyFull) {
        indexNearlyFull = nearlyFull;
    }

    /** Returns whether writes are about to wait for disk space, or for the memory that a pending compaction frees. */
    boolean isUrgent() {
        return usage.get().isUrgent()
                || (indexNearlyFull && store.compaction().indexCompactedRevision() < store.compactedRevision());
    }

    /** Records that work begins after an idle period. */
    void onBusy(long nowNanos) {
        busySinceNanos = nowNanos;
    }

    /** Records a slice of a compaction or merge and returns the delay before the next one. */
    long delayNanos(long startNanos, long endNanos, boolean bypassThrottle) {
        throttle.record(endNanos - startNanos, store.publishedRevision(), endNanos);
        if (isUrgent()) {
            return 0;
        }
        if (bypassThrottle || isFallingBehind(store.sizeBytes(), store.sizeInUseBytes(), endNanos - busySinceNanos)) {
            throttle.reset();
        }
        return Math.max(settings.sleepInterval().toNanos(), throttle.remainingNanos(endNanos));
    }

    /** Garbage of up to half the live bytes is normal and does not count. */
    static boolean isFallingBehind(long sizeBytes, long liveBytes, long busyNanos) {
        return sizeBytes - liveBytes - liveBytes / 2 > MAX_THROTTLED_GARBAGE_BYTES || busyNanos > MAX_THROTTLED_NANOS;
    }
}
