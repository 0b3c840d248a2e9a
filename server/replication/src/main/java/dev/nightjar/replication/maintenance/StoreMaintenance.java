/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.replication.admission.QuotaUsage;
import dev.nightjar.replication.admission.StateUsage;
import dev.nightjar.replication.maintenance.CompactionWaiters.CompactionWaiter;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Starts the store's background jobs, which share one thread: periodic syncs, the {@link CompactionJob}, the {@link
 * MergeJob} that reclaims the compacted space, and the {@link IndexSnapshotJob}. Thread-safe unless noted.
 */
public final class StoreMaintenance {
    /** Bounds how much of the Raft log is replayed after a power loss. */
    private static final long SYNC_INTERVAL_SECONDS = 5;

    /** Between compactions, a store that is short of space looks for a merge after growing by this fraction (1/n). */
    private static final int MERGE_CHECK_DIVISOR = 128;

    private final MvccStore store;
    private final Supplier<QuotaUsage> usage;
    private final MaintenanceExecutor executor;
    private final MaintenanceThrottle throttle;
    private final IndexSnapshotJob indexSnapshots;
    private final MergeJob merges;
    private final CompactionWaiters waiters;
    private final CompactionJob compactions;
    private final Queue<CompletableFuture<Void>> sealRequests = new ConcurrentLinkedQueue<>();

    /** Confined to the apply thread. */
    private long scheduledRevision;

    /** The store's size at the last check for a shortage of space. Confined to the apply thread. */
    private long checkedSizeBytes;

    /**
     * @param onFatalError receives a failure after which the store is unusable
     * @param borrowSpace receives the failure of a merge and returns whether it has freed disk space for a retry
     */
    public StoreMaintenance(
            MvccStore store,
            Supplier<QuotaUsage> usage,
            ScheduledExecutorService thread,
            CompactionSettings settings,
            Consumer<Throwable> onFatalError,
            Predicate<Exception> borrowSpace,
            LongSupplier nanoTime,
            MaintenanceObserver observer) {
        this.store = store;
        this.usage = usage;
        executor = new MaintenanceExecutor(thread, nanoTime, onFatalError);
        throttle = new MaintenanceThrottle(store, usage, settings);
        throttle.onBusy(nanoTime.getAsLong());
        indexSnapshots = new IndexSnapshotJob(store::compaction, usage, executor);
        merges = new MergeJob(
                store, store::compaction, usage, executor, throttle, indexSnapshots, borrowSpace, observer);
        waiters = new CompactionWaiters(store, executor);
        compactions =
                new CompactionJob(store, store::compaction, executor, throttle, merges, waiters, settings, observer);
        scheduledRevision = store.compactedRevision();
    }

    /** Schedules the periodic work and resumes a compaction that a restart interrupted. */
    public void start() {
        executor.repeat(store::sync, SYNC_INTERVAL_SECONDS);
        executor.repeat(indexSnapshots::startIfDue, 1);
        executor.repeat(() -> store.compaction().freeIndexMemory(), 1);
        executor.repeat(() -> store.compaction().unloadIdleFiles(), 60);
        scheduleCompaction();
    }

    /** Seals the active segment, starts a compaction or merge, and waits for merges, as needed. Apply thread only. */
    public void onApplied() {
        CompletableFuture<Void> request = sealRequests.poll();
        if (request != null) {
            store.rollSegment();
        }
        while (request != null) {
            request.complete(null);
            request = sealRequests.poll();
        }
        if (store.compactedRevision() != scheduledRevision) {
            scheduledRevision = store.compactedRevision();
            scheduleCompaction();
        }
        long sizeBytes = store.sizeBytes();
        if (Math.abs(sizeBytes - checkedSizeBytes) > sizeBytes / MERGE_CHECK_DIVISOR) {
            checkedSizeBytes = sizeBytes;
            if (!isMerging() && usage.get().isShortOfSpace()) {
                startJob(merges::start);
            }
        }
        merges.awaitWriteStall();
    }

    /** Completes on the apply thread once the active segment is sealed. The caller must propose an entry. */
    CompletableFuture<Void> sealAfterNextEntry() {
        CompletableFuture<Void> sealed = new CompletableFuture<>();
        sealRequests.add(sealed);
        return sealed;
    }

    /** Starts to remove history up to the store's compacted revision, unless that is already in progress. */
    void scheduleCompaction() {
        startJob(compactions::start);
    }

    private void startJob(Runnable start) {
        executor.tryExecute(() -> {
            if (compactions.isIdle() && !isMerging()) {
                throttle.onBusy(executor.nanoTime());
            }
            start.run();
        });
    }

    /** Reserves a waiter that calls back on the given event loop; returns null if there are too many. */
    public @Nullable CompactionWaiter newCompactionWaiter(Executor eventLoop) {
        return waiters.reserve(eventLoop);
    }

    /** See {@link MergeJob#mergeAll}. */
    void mergeAll(Consumer<@Nullable Exception> callback) {
        merges.mergeAll(callback);
    }

    /** Lets compactions run without delays while the index is nearly full. */
    public void onIndexUsage(StateUsage index) {
        throttle.setIndexNearlyFull(index.isScarce());
    }

    /** Returns whether segments are being merged. */
    public boolean isMerging() {
        return merges.isMerging();
    }

    /** Fails current and future compaction waiters, whose calls would delay a shutdown. Compaction continues. */
    public void failCompactionWaiters() {
        executor.tryExecute(waiters::rejectAll);
    }

    /** Stops the work and fails all waiters. Must be called before the executor is shut down. */
    public void close() {
        executor.tryExecute(() -> {
            executor.close();
            merges.close();
            waiters.rejectAll();
        });
    }
}
