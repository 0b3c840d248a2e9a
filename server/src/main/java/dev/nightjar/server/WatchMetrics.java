/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.core.watch.WatchObserver;
import dev.nightjar.core.watch.model.WatcherState;
import dev.nightjar.core.watch.stats.WatchSurvey.StalledStream;
import dev.nightjar.server.metrics.Metrics;
import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import java.util.EnumMap;
import java.util.Objects;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/** Counts streams, watchers by state, events and what goes wrong with them. Any thread. */
final class WatchMetrics implements WatchObserver {
    private final LongAdder streams = new LongAdder();
    private final LongAdder events = new LongAdder();
    private final LongAdder scans = new LongAdder();
    private final LongAdder scannedChanges = new LongAdder();
    private final LongAdder stalled = new LongAdder();
    private final StallLog stallLog = new StallLog();
    private final CounterDataPoint failures;
    private final EnumMap<WatcherState, LongAdder> watchers = new EnumMap<>(WatcherState.class);

    WatchMetrics(Metrics metrics) {
        for (WatcherState state : WatcherState.values()) {
            watchers.put(state, new LongAdder());
        }
        metrics.watchStreams.follow(streams::sum);
        metrics.events.follow(events::sum);
        metrics.watchers.follow(
                () -> count(WatcherState.SYNCED) + count(WatcherState.UNSYNCED) + count(WatcherState.VICTIM));
        metrics.slowWatchers.follow(() -> count(WatcherState.UNSYNCED) + count(WatcherState.VICTIM));
        metrics.watcherStates.follow("synced", () -> count(WatcherState.SYNCED));
        metrics.watcherStates.follow("unsynced", () -> count(WatcherState.UNSYNCED));
        metrics.watcherStates.follow("victim", () -> count(WatcherState.VICTIM));
        metrics.catchUpScans.follow(scans::sum);
        metrics.catchUpChanges.follow(scannedChanges::sum);
        metrics.stalledStreams.follow(stalled::sum);
        failures = metrics.streamFailures("watch", "send");
    }

    private LongAdder of(WatcherState state) {
        return Objects.requireNonNull(watchers.get(state));
    }

    private long count(WatcherState state) {
        return of(state).sum();
    }

    @Override
    public void streamOpened() {
        streams.increment();
    }

    @Override
    public void streamClosed() {
        streams.decrement();
    }

    @Override
    public void watcherMoved(WatcherState from, WatcherState to) {
        of(from).decrement();
        of(to).increment();
    }

    @Override
    public void eventsSent(int count) {
        events.add(count);
    }

    @Override
    public void scanned(int changes) {
        scans.increment();
        scannedChanges.add(changes);
    }

    @Override
    public void streamsStalled(int change, @Nullable StalledStream longest) {
        stalled.add(change);
        if (longest != null) {
            stallLog.stalled(longest, stalled.sum());
        }
    }

    @Override
    public void streamFailed(Throwable cause) {
        failures.inc();
    }
}
