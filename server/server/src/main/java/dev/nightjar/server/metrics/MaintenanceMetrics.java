/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.replication.maintenance.MaintenanceObserver;
import java.time.InstantSource;

/** Records the durations of store commits, compactions, snapshots and other maintenance. Thread-safe. */
public final class MaintenanceMetrics implements MaintenanceObserver {
    private static final double NANOS_PER_MILLI = 1e6;

    private final Metrics metrics;
    private final InstantSource clock;
    private volatile long lastCompactionSeconds;

    public MaintenanceMetrics(Metrics metrics, InstantSource clock) {
        this.metrics = metrics;
        this.clock = clock;
        metrics.lastCompaction.bind(() -> lastCompactionSeconds);
    }

    @Override
    public void onCommit(long nanos) {
        metrics.backendCommitDuration.observe(Metrics.seconds(nanos));
    }

    @Override
    public void onCompactionSlice(long nanos) {
        metrics.compactionPause.observe(nanos / NANOS_PER_MILLI);
    }

    @Override
    public void onCompactionFinished(long nanos) {
        metrics.compactionDuration.observe(nanos / NANOS_PER_MILLI);
        lastCompactionSeconds = clock.instant().getEpochSecond();
    }

    @Override
    public void onMergeSlice(long nanos) {
        metrics.mergePause.observe(nanos / NANOS_PER_MILLI);
    }

    @Override
    public void onSnapshotSaved(long nanos) {
        metrics.snapshotSaveDuration.observe(Metrics.seconds(nanos));
    }

    @Override
    public void onSnapshotInstallStarted() {
        metrics.installingSnapshots.inc();
    }

    @Override
    public void onSnapshotInstallFinished(long nanos) {
        metrics.installingSnapshots.dec();
        metrics.snapshotInstallDuration.observe(Metrics.seconds(nanos));
    }

    @Override
    public void onHash(long nanos) {
        metrics.hashDuration.observe(Metrics.seconds(nanos));
    }

    @Override
    public void onHashKv(long nanos) {
        metrics.hashRevDuration.observe(Metrics.seconds(nanos));
    }

    @Override
    public void onBackupSent(long nanos) {
        metrics.backendSnapshotDuration.observe(Metrics.seconds(nanos));
    }

    @Override
    public void onDefragmentStarted() {
        metrics.defragInFlight.inc();
    }

    @Override
    public void onDefragmentFinished(long nanos) {
        metrics.defragInFlight.dec();
        metrics.defragDuration.observe(Metrics.seconds(nanos));
    }
}
