/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import java.time.Duration;

/**
 * Estimates what a request costs the source, and how long to wait before repeating it. Stateless.
 *
 * <p>etcd serves a watcher that is behind by reading its whole backlog for each 1,000 revisions, under the lock that writes
 * need (etcd#22264). A hash stops the member from applying writes. A snapshot takes no lock, but while it is open, the
 * database reuses no pages and cannot be defragmented.
 */
public final class SourceCosts {

    /** etcd hashes this much in about 30 ms. */
    static final long SMALL_STORE_BYTES = 32 << 20;

    /** etcd sends this many revisions after one read of the backlog. */
    static final long BATCH_REVISIONS = 1000;

    /** Within both limits, etcd reads the backlog at most ten times, for about 20 ms each. */
    public static final long MAX_BACKLOG_REVISIONS = 10 * BATCH_REVISIONS;

    static final long MAX_BACKLOG_BYTES = 8 << 20;

    /** The source's size is logged when it has changed by this much. */
    static final long BASELINE_STEP_BYTES = 1 << 20;

    /**
     * A backlog of this many revisions is always small: even requests of etcd's maximum size add up to little more than
     * {@link #MAX_BACKLOG_BYTES}.
     */
    private static final long FEW_REVISIONS = 8;

    private static final long FAST_BYTES_PER_MILLI = 100_000;
    private static final long SLOW_BYTES_PER_MILLI = 20_000;
    private static final long MIN_DOWNLOAD_DELAY_MILLIS = 250;
    private static final long MAX_DOWNLOAD_DELAY_MILLIS = Duration.ofMinutes(10).toMillis();
    private static final long MIN_DOWNLOAD_TIMEOUT_MILLIS =
            Duration.ofSeconds(10).toMillis();
    private static final long MAX_DOWNLOAD_TIMEOUT_MILLIS = Duration.ofHours(4).toMillis();

    private SourceCosts() {}

    /**
     * The source's size at a revision that the standby has received.
     *
     * @param usedBytes 0 if it is not known
     */
    record Baseline(long usedBytes, long compactedRevision) {}

    static boolean isSmall(SourceStatus source) {
        return source.usedBytes() <= SMALL_STORE_BYTES;
    }

    /** Returns whether etcd can send the changes after a revision to a watcher without delaying its other clients. */
    static boolean isBacklogSmall(SourceStatus source, long revision, Baseline baseline) {
        long revisions = source.revision() - revision;
        // A compaction frees an unknown amount, which hides the growth. A compaction may also have been in progress
        // when the baseline was taken.
        long growth = source.usedBytes() - baseline.usedBytes;
        boolean known =
                source.compactedRevision() <= Math.max(0, baseline.compactedRevision) && growth > -BASELINE_STEP_BYTES;
        long bytes = known ? growth : source.usedBytes();
        return revisions <= FEW_REVISIONS || (revisions <= MAX_BACKLOG_REVISIONS && bytes <= MAX_BACKLOG_BYTES);
    }

    /** Returns the delay before the next snapshot download, given the number of recent downloads. */
    static long downloadDelayMillis(SourceStatus source, int downloads) {
        long first = Math.max(MIN_DOWNLOAD_DELAY_MILLIS, source.fileBytes() / FAST_BYTES_PER_MILLI);
        return downloads == 0 ? 0 : backoff(first, downloads, MAX_DOWNLOAD_DELAY_MILLIS);
    }

    /**
     * Returns the deadline of a download, which the source enforces even if the standby is suspended. It grows with each
     * consecutive failure, until it suits a slow network.
     */
    static Duration downloadTimeout(SourceStatus source, int failures) {
        long first = MIN_DOWNLOAD_TIMEOUT_MILLIS + source.fileBytes() / SLOW_BYTES_PER_MILLI;
        return Duration.ofMillis(backoff(first, 2 * failures, MAX_DOWNLOAD_TIMEOUT_MILLIS));
    }

    static long backoff(long firstMillis, int doublings, long maxMillis) {
        return Math.min(firstMillis << Math.min(doublings, 20), maxMillis);
    }
}
