/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.admission;

import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.read.Retention;

/**
 * The size of the store relative to its quota, and the thresholds at which reclaiming garbage gets more important.
 *
 * @param sizeBytes the size of the segments
 * @param inUseBytes the part of it that compaction has not dropped
 */
public record QuotaUsage(long sizeBytes, long inUseBytes, long quotaBytes) {
    /** Within this fraction (1/n) of the quota, merges would copy more than ten bytes for each one that they free. */
    private static final int MARGIN_DIVISOR = 20;

    /** A read replica acts as if its quota exceeded its data by at least this fraction (1/n). */
    private static final int REPLICA_SLACK_DIVISOR = 6;

    /** The segments may exceed the quota by this fraction (1/n) while merges catch up. */
    private static final int OVERRUN_DIVISOR = 4;

    /** Allows for a few large writes, and for obsolete rows, under a very small quota. */
    private static final long MIN_OVERRUN_BYTES = 4 << 20;

    /** Readers may retain this fraction (1/n) of the quota. */
    private static final int RETENTION_DIVISOR = 4;

    /** Stands in for a larger or disabled quota when limiting readers, unless the store exceeds it. */
    private static final long MAX_RETENTION_BASE_BYTES = 8L << 30;

    /** @param replica whether the member is a read replica, whose data may exceed its own quota */
    public static QuotaUsage of(StoreReader store, long quotaBytes, boolean replica) {
        long inUseBytes = store.sizeInUseBytes();
        return new QuotaUsage(
                store.sizeBytes(),
                inUseBytes,
                replica ? Math.max(quotaBytes, inUseBytes + inUseBytes / REPLICA_SLACK_DIVISOR) : quotaBytes);
    }

    /** Returns whether this much data is so close to the quota that writes do not wait for merges. */
    public boolean isFilledBy(long bytes) {
        return bytes >= quotaBytes - quotaBytes / MARGIN_DIVISOR;
    }

    /**
     * Returns what readers may retain. History counts as data, and may take half of the space that is free without it.
     * Deleted files may be twice as large as the store, up to the quota, so that a backup survives a defragmentation.
     */
    Retention retentionLimit() {
        long shareBytes = retentionBaseBytes() / RETENTION_DIVISOR;
        return new Retention(
                Math.clamp(quotaBytes - inUseBytes, 0, shareBytes),
                Math.clamp(2 * sizeBytes, shareBytes, Math.max(quotaBytes, sizeBytes)));
    }

    /**
     * Returns how many bytes of deleted files responses may retain. The limit is based on a full store, even if the
     * store has shrunk since a response began.
     */
    long responseRetentionBytes() {
        long baseBytes = retentionBaseBytes();
        return Math.max(
                baseBytes + baseBytes / OVERRUN_DIVISOR, retentionLimit().deletedBytes());
    }

    private long retentionBaseBytes() {
        return Math.min(quotaBytes, Math.max(sizeBytes, MAX_RETENTION_BASE_BYTES));
    }

    /** Returns whether garbage takes more than half of the space that the data leaves. */
    public boolean isShortOfSpace() {
        return sizeBytes - inUseBytes > quotaBytes - sizeBytes;
    }

    /** Returns whether writes are about to wait for space, so that maintenance must run without delays. */
    public boolean isUrgent() {
        return isFilledBy(sizeBytes);
    }

    /** Returns whether garbage exceeds the quota by so much that nothing more should be added. */
    public boolean isOverrun() {
        long limitBytes = Math.max(quotaBytes, inUseBytes);
        return sizeBytes - limitBytes > Math.max(limitBytes / OVERRUN_DIVISOR, MIN_OVERRUN_BYTES);
    }
}
