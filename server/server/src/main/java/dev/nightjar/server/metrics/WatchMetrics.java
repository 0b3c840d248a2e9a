/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.watch.WatchObserver;
import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.stats.WatchStats.StalledStream;
import dev.nightjar.watch.stats.WatchStats.StreamInfo;
import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts watch streams, watchers by state, events and failures, and warns about stalled streams. Thread-safe. */
public final class WatchMetrics implements WatchObserver {
    private static final Logger LOG = LoggerFactory.getLogger(WatchMetrics.class);
    private static final long STALL_WARNING_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final LongAdder streams = new LongAdder();
    private final LongAdder events = new LongAdder();
    private final LongAdder scans = new LongAdder();
    private final LongAdder scannedChanges = new LongAdder();
    private final LongAdder stalled = new LongAdder();
    private final CounterDataPoint failures;
    private final EnumMap<WatcherState, LongAdder> watchers = new EnumMap<>(WatcherState.class);

    @GuardedBy("this")
    private boolean warned;

    @GuardedBy("this")
    private long warnedNanos;

    public WatchMetrics(Metrics metrics) {
        for (WatcherState state : WatcherState.values()) {
            watchers.put(state, new LongAdder());
        }
        metrics.watchStreams.bind(streams::sum);
        metrics.events.bind(events::sum);
        metrics.watchers.bind(
                () -> count(WatcherState.SYNCED) + count(WatcherState.UNSYNCED) + count(WatcherState.VICTIM));
        metrics.slowWatchers.bind(() -> count(WatcherState.UNSYNCED) + count(WatcherState.VICTIM));
        metrics.watcherStates.bind(() -> count(WatcherState.SYNCED), "synced");
        metrics.watcherStates.bind(() -> count(WatcherState.UNSYNCED), "unsynced");
        metrics.watcherStates.bind(() -> count(WatcherState.VICTIM), "victim");
        metrics.catchUpScans.bind(scans::sum);
        metrics.catchUpChanges.bind(scannedChanges::sum);
        metrics.stalledStreams.bind(stalled::sum);
        failures = metrics.streamFailures.labelValues("watch", "send");
    }

    private LongAdder counter(WatcherState state) {
        return Objects.requireNonNull(watchers.get(state));
    }

    private long count(WatcherState state) {
        return counter(state).sum();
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
    public void watcherStateChanged(WatcherState from, WatcherState to) {
        counter(from).decrement();
        counter(to).increment();
    }

    @Override
    public void eventsSent(int count) {
        events.add(count);
    }

    @Override
    public void catchUpPassCompleted(int changes) {
        scans.increment();
        scannedChanges.add(changes);
    }

    @Override
    public void streamsStalled(int change, @Nullable StalledStream longest) {
        stalled.add(change);
        if (longest != null && tryAcquireWarning(longest.nowNanos())) {
            StreamInfo stream = longest.stream();
            LOG.atWarn()
                    .addKeyValue("remote-addr", stream.client().address())
                    .addKeyValue("stream", stream.number())
                    .addKeyValue("waiting-watchers", stream.lagging())
                    .addKeyValue("lag-revisions", longest.lag())
                    .addKeyValue("queued-bytes", stream.queuedBytes())
                    .addKeyValue("waiting-for", Duration.ofNanos(longest.nowNanos() - longest.sinceNanos()))
                    .addKeyValue("stalled-streams", stalled.sum())
                    .log("watch stream is stalled because the client is not reading");
        }
    }

    /** Each event loop reports stalled streams every few seconds; this limits the warning to one per minute. */
    private synchronized boolean tryAcquireWarning(long nowNanos) {
        if (warned && nowNanos - warnedNanos < STALL_WARNING_INTERVAL_NANOS) {
            return false;
        }
        warned = true;
        warnedNanos = nowNanos;
        return true;
    }

    @Override
    public void streamFailed(Throwable cause) {
        failures.inc();
    }
}
