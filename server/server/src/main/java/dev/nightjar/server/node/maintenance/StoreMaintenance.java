/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.maintenance;

import dev.nightjar.common.Throttle;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.mvcc.KvHash;
import dev.nightjar.core.mvcc.MvccStore;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the store's background work in slices: periodic syncs, index compaction, the segment merges that reclaim the
 * compacted space, and index snapshots.
 *
 * <p>Slices of a compaction or merge are at least {@code --compaction-sleep-interval} apart, and a {@link Throttle}
 * extends that delay while clients write. Near the quota there are no delays; see {@link QuotaUsage}. State is confined
 * to the maintenance thread; unless noted, methods may be called from any thread.
 */
public final class StoreMaintenance {
    private static final Logger LOG = LoggerFactory.getLogger(StoreMaintenance.class);

    /** Bounds how much of the Raft log is replayed after a power loss. */
    private static final long SYNC_INTERVAL_SECONDS = 5;

    /** The retry delay for a compaction blocked by a long read. Writes may be waiting for it. */
    private static final long BLOCKED_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** The retry delay for a merge that found the disk full. */
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final int THROTTLE_DELAY_FACTOR = 12;

    /** The throttle is bypassed above this much garbage, so that the disk does not fill faster than it is reclaimed. */
    static final long MAX_THROTTLED_GARBAGE_BYTES = 1L << 30;

    /** The throttle is also bypassed once compactions and merges have run for this long without becoming idle. */
    static final long MAX_THROTTLED_NANOS = TimeUnit.SECONDS.toNanos(15);

    /** An index snapshot blocks compactions and merges, so the next one waits this many times its duration. */
    private static final int INDEX_SNAPSHOT_BACKOFF_FACTOR = 5;

    private static final long INDEX_SNAPSHOT_RETRY_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long INDEX_SNAPSHOT_SLICE_GAP_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** Small segments would otherwise make an index snapshot due many times per second. */
    private static final long MIN_INDEX_SNAPSHOT_GAP_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** Index steps per slice near the quota, which together take about as long as one step of a merge. */
    private static final int URGENT_STEPS = 32;

    /** Between compactions, a store that is short of space looks for a merge after growing by this fraction (1/n). */
    private static final int MERGE_CHECK_DIVISOR = 128;

    /** The longest wait of the apply thread per batch, which is short enough for reads and lease renewals. */
    private static final long MAX_WRITE_STALL_MILLIS = 100;

    static final int MAX_COMPACTION_WAITERS = 1000;
    static final int MAX_MERGE_WAITERS = 100;

    private final MvccStore store;
    private final Supplier<QuotaUsage> usage;
    private final ScheduledExecutorService executor;
    private final CompactionSettings settings;
    private final Consumer<Throwable> onFatalError;
    private final Predicate<Exception> borrowSpace;
    private final LongSupplier nanoTime;
    private final MaintenanceObserver observer;
    private final Throttle throttle;

    /** Includes waiters whose compaction is not committed yet. */
    private final AtomicInteger reservedWaiters = new AtomicInteger();

    private final Queue<CompletableFuture<Void>> sealRequests = new ConcurrentLinkedQueue<>();

    /** Confined to the apply thread. */
    private long scheduledRevision;

    /** The store's size at the last check for a shortage of space. Confined to the apply thread. */
    private long checkedSizeBytes;

    /** Set by the maintenance thread while merges are far behind; released when they have caught up or ended. */
    private volatile @Nullable CountDownLatch writeStall;

    private final List<CompactionWaiter> compactionWaiters = new ArrayList<>();
    private final List<Consumer<@Nullable Exception>> mergeWaiters = new ArrayList<>();

    private CompactionState compactionState = CompactionState.IDLE;
    private long compactionStartNanos;
    private long reportedRevision;
    private volatile boolean merging;
    private long busySinceNanos;
    private boolean savingIndex;
    private long indexSnapshotStartNanos;
    private long nextIndexSnapshotNanos;
    private long indexSnapshotRevision = -1;
    private boolean rejectingWaiters;
    private boolean closed;

    private enum CompactionState {
        IDLE,
        RUNNING,
        /** A long read pins history below the compacted revision. */
        BLOCKED
    }

    /**
     * @param onFatalError receives a failure after which the store is unusable
     * @param borrowSpace receives the failure of a merge and returns whether it has freed disk space for a retry
     */
    public StoreMaintenance(
            MvccStore store,
            Supplier<QuotaUsage> usage,
            ScheduledExecutorService executor,
            CompactionSettings settings,
            Consumer<Throwable> onFatalError,
            Predicate<Exception> borrowSpace,
            LongSupplier nanoTime,
            MaintenanceObserver observer) {
        this.store = store;
        this.usage = usage;
        this.executor = executor;
        this.settings = settings;
        this.onFatalError = onFatalError;
        this.borrowSpace = borrowSpace;
        this.nanoTime = nanoTime;
        this.observer = observer;
        this.throttle = new Throttle(THROTTLE_DELAY_FACTOR, settings.maxThrottleDelay());
        this.nextIndexSnapshotNanos = nanoTime.getAsLong();
        this.busySinceNanos = nextIndexSnapshotNanos;
        this.reportedRevision = finishedRevision();
        this.scheduledRevision = store.compactedRevision();
    }

    /** Schedules the periodic work and resumes a compaction that a restart interrupted. */
    public void start() {
        var _ = executor.scheduleWithFixedDelay(
                this::sync, SYNC_INTERVAL_SECONDS, SYNC_INTERVAL_SECONDS, TimeUnit.SECONDS);
        var _ = executor.scheduleWithFixedDelay(this::saveIndexIfDue, 1, 1, TimeUnit.SECONDS);
        var _ = executor.scheduleWithFixedDelay(this::unloadIdleFiles, 1, 1, TimeUnit.MINUTES);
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
            if (!merging && usage.get().isShortOfSpace()) {
                tryExecute(this::mergeBetweenCompactions);
            }
        }
        awaitWriteStall();
    }

    /** Bounds the garbage from writes that other members have admitted, which this member cannot reject. */
    private void awaitWriteStall() {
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

    /** Completes on the apply thread once the active segment is sealed. The caller must propose an entry. */
    CompletableFuture<Void> sealAfterNextEntry() {
        CompletableFuture<Void> sealed = new CompletableFuture<>();
        sealRequests.add(sealed);
        return sealed;
    }

    /** Starts to remove history up to the store's compacted revision, unless that is already in progress. */
    void scheduleCompaction() {
        executor.execute(() -> {
            if (compactionState == CompactionState.IDLE) {
                compactionStartNanos = nanoTime.getAsLong();
                if (!merging) {
                    busySinceNanos = compactionStartNanos;
                }
                compactionState = CompactionState.RUNNING;
                compactSlice();
            }
        });
    }

    /** Returns whether a client waits for a compaction. Thread-safe. */
    public boolean hasCompactionWaiters() {
        return reservedWaiters.get() > 0;
    }

    /** Reserves a waiter that calls back on the given event loop; returns null if there are too many. */
    public @Nullable CompactionWaiter newCompactionWaiter(Executor eventLoop) {
        if (reservedWaiters.incrementAndGet() > MAX_COMPACTION_WAITERS) {
            reservedWaiters.decrementAndGet();
            return null;
        }
        return new CompactionWaiter(eventLoop);
    }

    /**
     * Merges every sealed segment that holds garbage, however little.
     *
     * @param callback receives null or the failure, on the maintenance thread
     */
    void mergeAll(Consumer<@Nullable Exception> callback) {
        boolean accepted = tryExecute(() -> {
            if (closed || mergeWaiters.size() == MAX_MERGE_WAITERS) {
                callback.accept(new RejectedExecutionException());
            } else {
                mergeWaiters.add(callback);
                startMerging();
            }
        });
        if (!accepted) {
            callback.accept(new RejectedExecutionException());
        }
    }

    /** Returns whether segments are being merged. */
    public boolean isMerging() {
        return merging;
    }

    /** Fails current and future compaction waiters, whose calls would delay a shutdown. Compaction continues. */
    public void failCompactionWaiters() {
        tryExecute(this::rejectWaiters);
    }

    /** Stops the work and fails all waiters. Must be called before the executor is shut down. */
    public void close() {
        tryExecute(() -> {
            closed = true;
            setWriteStall(false);
            rejectWaiters();
            completeMergeWaiters(new RejectedExecutionException());
        });
    }

    private boolean sync() {
        try {
            store.sync();
            return true;
        } catch (IOException | RuntimeException | Error e) {
            onFatalError.accept(e);
            return false;
        }
    }

    /** Returns the revision up to which compaction has finished, etcd's {@code finishedCompactRev}. */
    private long finishedRevision() {
        return store.compaction().indexCompactedRevision();
    }

    private void compactSlice() {
        if (closed) {
            return;
        }
        try {
            long startNanos = nanoTime.getAsLong();
            boolean hasMore = compactIndex();
            long endNanos = nanoTime.getAsLong();
            boolean finishedOne = finishedRevision() > reportedRevision;
            if (hasMore || finishedOne) {
                observer.onCompactionSlice(endNanos - startNanos);
            }
            if (finishedOne) {
                onCompactionFinished(endNanos);
            }
            if (finishedOne && finishedRevision() < store.compactedRevision()) {
                compactionState = CompactionState.RUNNING;
                startMerging(); // frequent compactions may never become idle
            }
            if (hasMore) {
                compactionState = CompactionState.RUNNING;
                schedule(this::compactSlice, delayNanos(startNanos, endNanos, false));
            } else if (finishedRevision() < store.compactedRevision()) {
                compactionState = CompactionState.BLOCKED;
                schedule(this::compactSlice, BLOCKED_RETRY_NANOS);
                if (!mergeWaiters.isEmpty()) {
                    startMerging();
                }
            } else {
                compactionState = CompactionState.IDLE;
                startMerging();
            }
        } catch (RuntimeException | Error e) {
            onFatalError.accept(e);
        }
    }

    private boolean compactIndex() {
        int steps = 1;
        if (usage.get().isUrgent()) {
            store.compaction().skipHashes();
            steps = URGENT_STEPS;
        }
        boolean hasMore = true;
        for (int i = 0; i < steps && hasMore; i++) {
            hasMore = store.compaction().compactIndexStep(settings.batchLimit());
        }
        return hasMore;
    }

    private void onCompactionFinished(long nowNanos) {
        reportedRevision = finishedRevision();
        observer.onCompactionFinished(nowNanos - compactionStartNanos);
        compactionStartNanos = nowNanos; // another compaction may follow directly
        KvHash hash = store.compaction().hash(reportedRevision);
        var event = LOG.atInfo().addKeyValue("compact-revision", reportedRevision);
        if (hash != null) {
            event = event.addKeyValue("hash", Integer.toUnsignedLong(hash.hash()));
        }
        event.log("finished scheduled compaction");
        completeCompactionWaiters();
    }

    private void completeCompactionWaiters() {
        long revision = finishedRevision();
        List<CompactionWaiter> ready = compactionWaiters.stream()
                .filter(waiter -> waiter.revision <= revision)
                .toList();
        if (!ready.isEmpty() && sync()) {
            compactionWaiters.removeAll(ready);
            ready.forEach(waiter -> waiter.complete(null));
        }
    }

    private void rejectWaiters() {
        rejectingWaiters = true;
        compactionWaiters.forEach(waiter -> waiter.complete(ApiError.STOPPED));
        compactionWaiters.clear();
    }

    private void mergeBetweenCompactions() {
        if (!merging && compactionState == CompactionState.IDLE) {
            busySinceNanos = nanoTime.getAsLong();
        }
        startMerging();
    }

    private void startMerging() {
        if (!merging) {
            merging = true;
            mergeSlice();
        }
    }

    private void mergeSlice() {
        if (closed) {
            return;
        }
        try {
            saveIndexIfDue();
            boolean defragmenting = !mergeWaiters.isEmpty();
            long startNanos = nanoTime.getAsLong();
            QuotaUsage current = usage.get();
            // A compaction in progress makes merges cheaper, so they wait for it if they can.
            store.compaction()
                    .setShortOfSpace(current.isShortOfSpace()
                            && (compactionState != CompactionState.RUNNING || current.isUrgent()));
            boolean hasMore = store.compaction().mergeStep(defragmenting) || unblockTombstones(current);
            setWriteStall(hasMore && current.isOverrun());
            if (hasMore) {
                long endNanos = nanoTime.getAsLong();
                observer.onMergeSlice(endNanos - startNanos);
                schedule(this::mergeSlice, delayNanos(startNanos, endNanos, defragmenting));
                return;
            }
            merging = false;
            if (compactionState != CompactionState.RUNNING) {
                completeMergeWaiters(null);
            }
        } catch (RuntimeException | Error e) {
            if (!store.corruption().isDone()) { // corruption stops the member after clients have received the error
                onFatalError.accept(e);
            }
            completeMergeWaiters(new IllegalStateException(e));
        } catch (IOException e) {
            setWriteStall(false);
            if (borrowSpace.test(e)) {
                schedule(this::mergeSlice, RETRY_NANOS);
                return;
            }
            // No data is lost, and the merge is retried after the next compaction.
            merging = false;
            LOG.atWarn().addKeyValue("error", e.toString()).log("failed to merge segments");
            completeMergeWaiters(e);
        }
    }

    /**
     * Starts an index snapshot if garbage that no merge can reclaim fills the quota: tombstones are kept until an index
     * snapshot has been written after their compaction. Returns whether one has started.
     */
    private boolean unblockTombstones(QuotaUsage current) {
        if (!savingIndex
                && current.isUrgent()
                && !current.isFilledBy(current.inUseBytes())
                && current.isShortOfSpace()
                && indexSnapshotRevision < finishedRevision()) {
            indexSnapshotStartNanos = nanoTime.getAsLong();
            indexSnapshotRevision = finishedRevision();
            saveIndexSlice();
        }
        return savingIndex;
    }

    private void completeMergeWaiters(@Nullable Exception failure) {
        List<Consumer<@Nullable Exception>> waiters = List.copyOf(mergeWaiters);
        mergeWaiters.clear();
        waiters.forEach(waiter -> waiter.accept(failure));
    }

    private void unloadIdleFiles() {
        try {
            store.compaction().unloadIdleFiles();
        } catch (RuntimeException | Error e) {
            onFatalError.accept(e);
        }
    }

    private void saveIndexIfDue() {
        try {
            long nowNanos = nanoTime.getAsLong();
            if (!savingIndex
                    && nowNanos - nextIndexSnapshotNanos >= 0
                    && store.compaction().isIndexSnapshotDue()) {
                indexSnapshotStartNanos = nowNanos;
                saveIndexSlice();
            }
        } catch (RuntimeException | Error e) {
            onFatalError.accept(e);
        }
    }

    private void saveIndexSlice() {
        if (closed) {
            return;
        }
        try {
            boolean started = savingIndex;
            savingIndex = store.compaction().indexSnapshotStep();
            if (savingIndex) {
                schedule(this::saveIndexSlice, usage.get().isUrgent() ? 0 : INDEX_SNAPSHOT_SLICE_GAP_NANOS);
            } else if (started) { // otherwise a merge in progress prevented the start
                long nowNanos = nanoTime.getAsLong();
                long tookNanos = nowNanos - indexSnapshotStartNanos;
                nextIndexSnapshotNanos =
                        nowNanos + Math.max(MIN_INDEX_SNAPSHOT_GAP_NANOS, INDEX_SNAPSHOT_BACKOFF_FACTOR * tookNanos);
                indexSnapshotRevision = finishedRevision();
                LOG.atInfo().addKeyValue("took", Duration.ofNanos(tookNanos)).log("saved index snapshot");
            }
        } catch (IOException e) {
            // Not fatal: without the index snapshot the next startup merely takes longer.
            savingIndex = false;
            nextIndexSnapshotNanos = nanoTime.getAsLong() + INDEX_SNAPSHOT_RETRY_NANOS;
            LOG.atWarn().addKeyValue("error", e.toString()).log("failed to save index snapshot");
        } catch (RuntimeException | Error e) {
            onFatalError.accept(e);
        }
    }

    /** Records a slice of a compaction or merge and returns the delay before the next one. */
    private long delayNanos(long startNanos, long endNanos, boolean bypassThrottle) {
        throttle.record(endNanos - startNanos, store.publishedRevision(), endNanos);
        if (usage.get().isUrgent()) {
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

    private void schedule(Runnable task, long delayNanos) {
        try {
            var _ = executor.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("maintenance has stopped; the remaining work resumes after a restart");
        }
    }

    private boolean tryExecute(Runnable task) {
        try {
            executor.execute(task);
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }

    /**
     * A client's wait for a compaction with {@code physical=true}. It is reserved before the compaction is proposed and
     * released when it completes or is cancelled. Thread-safe.
     */
    public final class CompactionWaiter {
        private final Executor eventLoop;
        private long revision;
        private Consumer<@Nullable ApiError> callback = _ -> {};
        private boolean released;

        private CompactionWaiter(Executor eventLoop) {
            this.eventLoop = eventLoop;
        }

        /**
         * Waits until history up to the revision has been removed and the store has been synced.
         *
         * @param callback receives null or {@link ApiError#STOPPED}, on the event loop
         */
        public void await(long revision, Consumer<@Nullable ApiError> callback) {
            boolean accepted = tryExecute(() -> {
                if (released) {
                    return;
                }
                this.revision = revision;
                this.callback = callback;
                if (rejectingWaiters) {
                    complete(ApiError.STOPPED);
                } else {
                    compactionWaiters.add(this);
                    completeCompactionWaiters();
                }
            });
            if (!accepted) {
                eventLoop.execute(() -> callback.accept(ApiError.STOPPED));
            }
        }

        /** Cancels the wait without calling back. Idempotent. */
        public void cancel() {
            tryExecute(() -> {
                if (!released) {
                    release();
                    compactionWaiters.remove(this);
                }
            });
        }

        private void complete(@Nullable ApiError error) {
            release();
            eventLoop.execute(() -> callback.accept(error));
        }

        private void release() {
            released = true;
            reservedWaiters.decrementAndGet();
        }
    }
}
