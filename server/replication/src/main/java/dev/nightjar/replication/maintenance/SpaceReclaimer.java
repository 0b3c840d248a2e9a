/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import dev.nightjar.bootstrap.datadir.DiskReserve;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Frees the disk space that old Raft snapshots pin, and refills the {@link DiskReserve}.
 *
 * <p>A snapshot consists of hard links to the store's segments, or copies of them, so a merged segment stays on disk
 * until the next snapshot, which an idle member would never take. Confined to the maintenance thread.
 */
public final class SpaceReclaimer {
    private static final Logger LOG = LoggerFactory.getLogger(SpaceReclaimer.class);

    /** The smallest gain that justifies a snapshot. */
    private static final long MIN_GAIN_BYTES = 16 << 20;

    /**
     * A large store does not wait until it has halved: its merged segments would be on disk next to all their sources.
     * It takes a snapshot whenever it has shrunk by this fraction (1/n), and by {@link #MIN_STEP_BYTES}.
     */
    private static final int STEP_DIVISOR = 32;

    private static final long MIN_STEP_BYTES = 128 << 20;

    static final long MIN_GAIN_ON_FULL_DISK_BYTES = 1 << 20;

    /** A full disk also gets periodic snapshots, which truncate the log and make up for failed ones. */
    static final int FULL_DISK_SNAPSHOT_SECONDS = 5;

    static final int BACKOFF_SECONDS = 10;

    private final DiskReserve reserve;
    private final BooleanSupplier isMerging;
    private final BooleanSupplier isSnapshotCheap;
    private final LongSupplier storeBytes;
    private final Supplier<CompletableFuture<Long>> forceSnapshot;
    private final Supplier<CompletableFuture<Long>> snapshot;

    // The state of checkFullDisk.
    private CompletableFuture<Long> fullDiskSnapshot = CompletableFuture.completedFuture(0L);
    private long fullDiskPeakBytes;
    private long fullDiskSeconds;

    // The state of checkPinnedSpace. The sizes are upper bounds for the latest snapshot and the one in progress.
    private @Nullable CompletableFuture<Long> replacement;
    private long pinnedBytes;
    private long replacementBytes;
    private int backoffSeconds;

    /**
     * @param isSnapshotCheap whether a snapshot would neither copy the store nor truncate entries that a follower needs
     * @param forceSnapshot see {@link Defragmenter#forceSnapshot}; costs a log entry
     * @param snapshot takes a snapshot if anything was applied since the last one
     */
    public SpaceReclaimer(
            DiskReserve reserve,
            BooleanSupplier isMerging,
            BooleanSupplier isSnapshotCheap,
            LongSupplier storeBytes,
            Supplier<CompletableFuture<Long>> forceSnapshot,
            Supplier<CompletableFuture<Long>> snapshot) {
        this.reserve = reserve;
        this.isMerging = isMerging;
        this.isSnapshotCheap = isSnapshotCheap;
        this.storeBytes = storeBytes;
        this.forceSnapshot = forceSnapshot;
        this.snapshot = snapshot;
        this.pinnedBytes = storeBytes.getAsLong();
        this.fullDiskPeakBytes = pinnedBytes;
    }

    /** Schedules both checks to run once per second. */
    public void start(ScheduledExecutorService executor) {
        // No initial delay: the reserve must exist before clients can fill the disk.
        var _ = executor.scheduleWithFixedDelay(this::checkFullDisk, 0, 1, TimeUnit.SECONDS);
        var _ = executor.scheduleWithFixedDelay(this::checkPinnedSpace, 1, 1, TimeUnit.SECONDS);
    }

    /** Refills the reserve unless a merge may have borrowed it, and takes snapshots while the disk is full. */
    void checkFullDisk() {
        reserve.measure();
        if (!isMerging.getAsBoolean()) {
            reserve.refill(Math.min(SegmentLog.SEGMENT_BYTES, storeBytes.getAsLong() / 2));
        }
        long bytes = storeBytes.getAsLong();
        if (!reserve.isInUse()) {
            fullDiskSeconds = 0;
            fullDiskPeakBytes = bytes;
            return;
        }
        fullDiskSeconds++;
        boolean shrunk = fullDiskPeakBytes - bytes >= MIN_GAIN_ON_FULL_DISK_BYTES;
        if (fullDiskSnapshot.isDone() && (shrunk || fullDiskSeconds % FULL_DISK_SNAPSHOT_SECONDS == 0)) {
            fullDiskPeakBytes = bytes;
            // The first snapshot unpins the old segments; the second truncates the log up to the first.
            CompletableFuture<Long> first = shrunk ? forceSnapshot.get() : snapshot.get();
            fullDiskSnapshot = first.thenCompose(_ -> snapshot.get()).whenComplete((_, failure) -> {
                if (failure != null) {
                    LOG.atWarn().addKeyValue("error", failure.toString()).log("failed to save snapshot on a full disk");
                }
            });
        }
        fullDiskPeakBytes = Math.max(fullDiskPeakBytes, bytes);
    }

    /** Replaces the latest snapshot once the store is much smaller than what that snapshot may pin. */
    void checkPinnedSpace() {
        if (replacement != null && replacement.isDone()) {
            onReplacementDone(replacement);
            replacement = null;
        }
        long bytes = storeBytes.getAsLong();
        pinnedBytes = Math.max(pinnedBytes, bytes);
        replacementBytes = Math.max(replacementBytes, bytes);
        if (backoffSeconds > 0) {
            backoffSeconds--;
        } else if (replacement == null && isWorthReplacing(pinnedBytes - bytes, bytes)) {
            replacementBytes = bytes;
            replacement = forceSnapshot.get();
        }
    }

    private boolean isWorthReplacing(long gainBytes, long bytes) {
        return (gainBytes >= Math.max(bytes, MIN_GAIN_BYTES) && !isMerging.getAsBoolean())
                || (gainBytes >= Math.max(bytes / STEP_DIVISOR, MIN_STEP_BYTES) && isSnapshotCheap.getAsBoolean());
    }

    private void onReplacementDone(CompletableFuture<Long> result) {
        if (result.isCompletedExceptionally()) {
            // Retry even if a concurrent snapshot was the cause, because that one may link the same segments.
            backoffSeconds = BACKOFF_SECONDS;
            LOG.atWarn()
                    .addKeyValue("error", result.exceptionNow().toString())
                    .log("failed to save snapshot after merging segments");
        } else {
            LOG.atInfo()
                    .addKeyValue("snapshot-index", result.resultNow())
                    .addKeyValue("reclaimed-bytes", pinnedBytes - replacementBytes)
                    .log("saved snapshot to reclaim disk space");
            pinnedBytes = replacementBytes;
        }
    }
}
