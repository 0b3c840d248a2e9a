/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.compaction.Compaction;
import dev.nightjar.mvcc.hash.KvHash;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Removes compacted history from the index in slices, then starts merges. Confined to the maintenance thread. */
final class CompactionJob {
    private static final Logger LOG = LoggerFactory.getLogger(CompactionJob.class);

    /** The retry delay for a compaction blocked by a long read. Writes may be waiting for it. */
    private static final long BLOCKED_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** Index steps per urgent slice, which together take about as long as one step of a merge. */
    private static final int URGENT_STEPS = 32;

    private final StoreReader store;
    private final Supplier<Compaction> compaction;
    private final MaintenanceExecutor executor;
    private final MaintenanceThrottle throttle;
    private final MergeJob merges;
    private final CompactionWaiters waiters;
    private final CompactionSettings settings;
    private final MaintenanceObserver observer;
    private State state = State.IDLE;
    private long compactionStartNanos;
    private long reportedRevision;

    private enum State {
        IDLE,
        RUNNING,
        /** A long read pins history below the compacted revision. */
        BLOCKED
    }

    CompactionJob(
            StoreReader store,
            Supplier<Compaction> compaction,
            MaintenanceExecutor executor,
            MaintenanceThrottle throttle,
            MergeJob merges,
            CompactionWaiters waiters,
            CompactionSettings settings,
            MaintenanceObserver observer) {
        this.store = store;
        this.compaction = compaction;
        this.executor = executor;
        this.throttle = throttle;
        this.merges = merges;
        this.waiters = waiters;
        this.settings = settings;
        this.observer = observer;
        this.reportedRevision = finishedRevision();
    }

    boolean isIdle() {
        return state == State.IDLE;
    }

    void start() {
        if (isIdle()) {
            compactionStartNanos = executor.nanoTime();
            setState(State.RUNNING);
            compactSlice();
        }
    }

    private void setState(State next) {
        state = next;
        merges.setCompacting(next == State.RUNNING);
    }

    /** Returns the revision up to which compaction has finished, etcd's {@code finishedCompactRev}. */
    private long finishedRevision() {
        return compaction.get().indexCompactedRevision();
    }

    private void compactSlice() {
        if (executor.isClosed()) {
            return;
        }
        try {
            long startNanos = executor.nanoTime();
            boolean hasMore = compactIndex();
            long endNanos = executor.nanoTime();
            boolean finishedOne = finishedRevision() > reportedRevision;
            if (hasMore || finishedOne) {
                observer.onCompactionSlice(endNanos - startNanos);
            }
            if (finishedOne) {
                onCompactionFinished(endNanos);
            }
            if (finishedOne && finishedRevision() < store.compactedRevision()) {
                setState(State.RUNNING);
                merges.start(); // frequent compactions may never become idle
            }
            if (hasMore) {
                setState(State.RUNNING);
                executor.schedule(this::compactSlice, throttle.delayNanos(startNanos, endNanos, false));
            } else if (finishedRevision() < store.compactedRevision()) {
                setState(State.BLOCKED);
                executor.schedule(this::compactSlice, BLOCKED_RETRY_NANOS);
                waiters.onBlocked();
                if (merges.hasWaiters()) {
                    merges.start();
                }
            } else {
                setState(State.IDLE);
                merges.start();
            }
        } catch (RuntimeException | Error e) {
            executor.fail(e);
        }
    }

    private boolean compactIndex() {
        int steps = 1;
        if (throttle.isUrgent()) {
            compaction.get().skipHashes();
            steps = URGENT_STEPS;
        }
        boolean hasMore = true;
        for (int i = 0; i < steps && hasMore; i++) {
            hasMore = compaction.get().compactIndexStep(settings.batchLimit());
        }
        return hasMore;
    }

    private void onCompactionFinished(long nowNanos) {
        reportedRevision = finishedRevision();
        observer.onCompactionFinished(nowNanos - compactionStartNanos);
        compactionStartNanos = nowNanos; // another compaction may follow directly
        KvHash hash = compaction.get().hash(reportedRevision);
        var event = LOG.atInfo().addKeyValue("compact-revision", reportedRevision);
        if (hash != null) {
            event = event.addKeyValue("hash", Integer.toUnsignedLong(hash.hash()));
        }
        event.log("finished scheduled compaction");
        waiters.completeFinished();
    }
}
