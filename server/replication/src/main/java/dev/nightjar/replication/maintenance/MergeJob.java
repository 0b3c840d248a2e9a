/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.compaction.Compaction;
import dev.nightjar.replication.admission.QuotaUsage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Merges segments in slices, and stalls writes while it is far behind. Confined to the maintenance thread unless noted.
 */
final class MergeJob {
    private static final Logger LOG = LoggerFactory.getLogger(MergeJob.class);

    /** The retry delay for a merge that found the disk full. */
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * The longest time that a write stall blocks the apply thread per batch. It is short, so that reads can still be
     * served.
     */
    private static final long MAX_WRITE_STALL_MILLIS = 100;

    static final int MAX_WAITERS = 100;

    private final StoreReader store;
    private final Supplier<Compaction> compaction;
    private final Supplier<QuotaUsage> usage;
    private final MaintenanceExecutor executor;
    private final MaintenanceThrottle throttle;
    private final IndexSnapshotJob indexSnapshots;
    private final Predicate<Exception> borrowSpace;
    private final MaintenanceObserver observer;
    private final List<Consumer<@Nullable Exception>> waiters = new ArrayList<>();

    /** Set by the maintenance thread while merges are far behind; released when they have caught up or ended. */
    private volatile @Nullable CountDownLatch writeStall;

    private volatile boolean merging;
    private boolean compacting;

    MergeJob(
            StoreReader store,
            Supplier<Compaction> compaction,
            Supplier<QuotaUsage> usage,
            MaintenanceExecutor executor,
            MaintenanceThrottle throttle,
            IndexSnapshotJob indexSnapshots,
            Predicate<Exception> borrowSpace,
            MaintenanceObserver observer) {
        this.store = store;
        this.compaction = compaction;
        this.usage = usage;
        this.executor = executor;
        this.throttle = throttle;
        this.indexSnapshots = indexSnapshots;
        this.borrowSpace = borrowSpace;
        this.observer = observer;
    }

    /** Sets whether a compaction is making progress, and will therefore produce more garbage. */
    void setCompacting(boolean compacting) {
        this.compacting = compacting;
    }

    boolean hasWaiters() {
        return !waiters.isEmpty();
    }

    /** Releases stalled writes and fails the waiters. */
    void close() {
        setWriteStall(false);
        completeWaiters(new RejectedExecutionException());
    }

    /** Returns whether segments are being merged. Thread-safe. */
    boolean isMerging() {
        return merging;
    }

    /**
     * Merges every sealed segment that holds garbage, however little. Thread-safe.
     *
     * @param callback receives null or the failure, on the maintenance thread
     */
    void mergeAll(Consumer<@Nullable Exception> callback) {
        boolean accepted = executor.tryExecute(() -> {
            if (executor.isClosed() || waiters.size() == MAX_WAITERS) {
                callback.accept(new RejectedExecutionException());
            } else {
                waiters.add(callback);
                start();
            }
        });
        if (!accepted) {
            callback.accept(new RejectedExecutionException());
        }
    }

    void start() {
        if (!merging) {
            merging = true;
            mergeSlice();
        }
    }

    private void mergeSlice() {
        if (executor.isClosed()) {
            return;
        }
        try {
            executor.runOrFail(indexSnapshots::startIfDue);
            boolean defragmenting = !waiters.isEmpty();
            long startNanos = executor.nanoTime();
            QuotaUsage current = usage.get();
            // A compaction in progress makes merges cheaper, so they wait for it if they can.
            compaction.get().setShortOfSpace(current.isShortOfSpace() && (!compacting || current.isUrgent()));
            boolean hasMore = compaction.get().mergeStep(defragmenting) || indexSnapshots.unblockTombstones(current);
            setWriteStall(hasMore && current.isOverrun());
            if (hasMore) {
                long endNanos = executor.nanoTime();
                observer.onMergeSlice(endNanos - startNanos);
                executor.schedule(this::mergeSlice, throttle.delayNanos(startNanos, endNanos, defragmenting));
                return;
            }
            merging = false;
            if (!compacting) {
                completeWaiters(null);
            }
        } catch (RuntimeException | Error e) {
            if (!store.corruption().isDone()) { // corruption stops the member after clients have received the error
                executor.fail(e);
            }
            completeWaiters(new IllegalStateException(e));
        } catch (IOException e) {
            setWriteStall(false);
            if (borrowSpace.test(e)) {
                executor.schedule(this::mergeSlice, RETRY_NANOS);
                return;
            }
            // No data is lost, and the merge is retried after the next compaction.
            merging = false;
            LOG.atWarn().addKeyValue("error", e.toString()).log("failed to merge segments");
            completeWaiters(e);
        }
    }

    private void completeWaiters(@Nullable Exception failure) {
        List<Consumer<@Nullable Exception>> completed = List.copyOf(waiters);
        waiters.clear();
        completed.forEach(waiter -> waiter.accept(failure));
    }

    /** Bounds the garbage from writes that other members have admitted, which this member cannot reject. Apply thread. */
    void awaitWriteStall() {
        CountDownLatch stall = writeStall;
        if (stall != null) {
            try {
                var _ = stall.await(MAX_WRITE_STALL_MILLIS, TimeUnit.MILLISECONDS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void setWriteStall(boolean stalled) {
        CountDownLatch stall = writeStall;
        if (stalled && stall == null) {
            writeStall = new CountDownLatch(1);
        } else if (!stalled && stall != null) {
            writeStall = null;
            stall.countDown();
        }
    }
}
