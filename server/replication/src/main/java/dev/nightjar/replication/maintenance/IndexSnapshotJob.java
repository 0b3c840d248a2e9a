/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import dev.nightjar.mvcc.compaction.Compaction;
import dev.nightjar.replication.admission.QuotaUsage;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Saves index snapshots in slices. Confined to the maintenance thread. */
final class IndexSnapshotJob {
    private static final Logger LOG = LoggerFactory.getLogger(IndexSnapshotJob.class);

    /** An index snapshot blocks compactions and merges, so the next one waits this many times its duration. */
    private static final int BACKOFF_FACTOR = 5;

    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long SLICE_GAP_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** Small segments would otherwise make an index snapshot due many times per second. */
    private static final long MIN_GAP_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private final Supplier<Compaction> compaction;
    private final Supplier<QuotaUsage> usage;
    private final MaintenanceExecutor executor;
    private boolean saving;
    private long startNanos;
    private long nextNanos;
    private long savedRevision = -1;

    IndexSnapshotJob(Supplier<Compaction> compaction, Supplier<QuotaUsage> usage, MaintenanceExecutor executor) {
        this.compaction = compaction;
        this.usage = usage;
        this.executor = executor;
        this.nextNanos = executor.nanoTime();
    }

    void startIfDue() {
        long nowNanos = executor.nanoTime();
        if (!saving && nowNanos - nextNanos >= 0 && compaction.get().isIndexSnapshotDue()) {
            startNanos = nowNanos;
            saveSlice();
        }
    }

    /**
     * Starts an index snapshot if garbage that no merge can reclaim fills the quota: tombstones are kept until an index
     * snapshot has been written after their compaction. Returns whether one has started.
     */
    boolean unblockTombstones(QuotaUsage current) {
        if (!saving
                && current.isUrgent()
                && !current.isFilledBy(current.inUseBytes())
                && current.isShortOfSpace()
                && savedRevision < compaction.get().indexCompactedRevision()) {
            startNanos = executor.nanoTime();
            savedRevision = compaction.get().indexCompactedRevision();
            saveSlice();
        }
        return saving;
    }

    private void saveSlice() {
        if (executor.isClosed()) {
            return;
        }
        try {
            boolean started = saving;
            saving = compaction.get().indexSnapshotStep();
            if (saving) {
                executor.schedule(this::saveSlice, usage.get().isUrgent() ? 0 : SLICE_GAP_NANOS);
            } else if (started) { // otherwise a merge in progress prevented the start
                long nowNanos = executor.nanoTime();
                long tookNanos = nowNanos - startNanos;
                nextNanos = nowNanos + Math.max(MIN_GAP_NANOS, BACKOFF_FACTOR * tookNanos);
                savedRevision = compaction.get().indexCompactedRevision();
                LOG.atInfo().addKeyValue("took", Duration.ofNanos(tookNanos)).log("saved index snapshot");
            }
        } catch (IOException e) {
            // Not fatal: without the index snapshot the next startup merely takes longer.
            saving = false;
            nextNanos = executor.nanoTime() + RETRY_NANOS;
            LOG.atWarn().addKeyValue("error", e.toString()).log("failed to save index snapshot");
        } catch (RuntimeException | Error e) {
            executor.fail(e);
        }
    }
}
