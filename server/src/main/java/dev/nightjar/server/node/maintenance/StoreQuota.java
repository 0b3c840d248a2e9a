/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.maintenance;

import dev.nightjar.core.ApiError;
import dev.nightjar.server.node.datadir.DiskReserve;
import dev.nightjar.server.node.proposal.PendingWrite;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Rejects writes for which the store or the cluster's disks have no capacity. A full disk rejects nothing while a
 * majority of the voters has free space: this member then falls behind and the others go on. Thread-safe.
 */
public final class StoreQuota {
    private final long quotaBytes;
    private final LongSupplier sizeBytes;
    private final DiskReserve reserve;
    private final Supplier<CompletableFuture<Boolean>> outOfSpace;
    private final SpaceAlarm alarm;

    /** Ticker only. */
    private long lastAdditions;

    /** @param outOfSpace see {@code Watchdog.isClusterOutOfSpace} */
    public StoreQuota(
            long quotaBytes,
            LongSupplier sizeBytes,
            DiskReserve reserve,
            Supplier<CompletableFuture<Boolean>> outOfSpace,
            SpaceAlarm alarm) {
        this.quotaBytes = quotaBytes;
        this.sizeBytes = sizeBytes;
        this.reserve = reserve;
        this.outOfSpace = outOfSpace;
        this.alarm = alarm;
    }

    /** See {@code Node.rejectsForSpace}. */
    public boolean rejects(long costBytes, Executor loop, Consumer<ApiError> rejected) {
        if (costBytes == 0) {
            return false;
        }
        if (sizeBytes.getAsLong() + costBytes >= quotaBytes) {
            alarm.ensureRaised("exceeded backend quota", loop, rejected);
            return true;
        }
        if (reserve.isTouched() && mayBeOutOfSpace()) {
            rejectForFullDisk(loop, rejected);
            return true;
        }
        return false;
    }

    private boolean mayBeOutOfSpace() {
        return outOfSpace.get().getNow(true);
    }

    /** Whether a write that is already queued must be rejected, with {@link #rejectForFullDisk}. */
    public boolean rejectsQueued(PendingWrite write) {
        return reserve.refuses(write) && mayBeOutOfSpace();
    }

    /** Calls back on the loop with the error for a write that the full disk has kept out of the log. */
    public void rejectForFullDisk(Executor loop, Consumer<ApiError> rejected) {
        var _ = outOfSpace
                .get()
                .thenAcceptAsync(
                        out -> {
                            if (out) {
                                alarm.ensureRaised("the disk is full", loop, rejected);
                            } else {
                                rejected.accept(ApiError.TOO_MANY_REQUESTS); // a retry is accepted
                            }
                        },
                        loop);
    }

    /**
     * Raises the alarm if other members keep adding data although the cluster is out of space; their writes would use
     * up this member's reserve. On the ticker.
     *
     * @param additions a count of the applied commands that added data
     */
    public void checkAdditions(long additions, Executor ticker) {
        if (additions != lastAdditions && outOfSpace.get().getNow(false)) {
            alarm.ensureRaised("the disk is full", ticker, _ -> {}); // after a failure the next addition tries again
        }
        lastAdditions = additions;
    }
}
