/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.stats.ClientInfo;
import dev.nightjar.watch.stats.WatchStats.StalledStream;
import dev.nightjar.watch.stats.WatchStats.StreamInfo;
import dev.nightjar.wire.testing.LogCapture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class WatchMetricsTest {
    @RegisterExtension
    final LogCapture lines = LogCapture.of(WatchMetrics.class);

    private final Metrics metrics = new Metrics();
    private final WatchMetrics watches = new WatchMetrics(metrics);

    @Test
    void watchers_are_counted_by_state() {
        watches.watcherStateChanged(WatcherState.CLOSED, WatcherState.SYNCED);
        watches.watcherStateChanged(WatcherState.CLOSED, WatcherState.UNSYNCED);
        watches.watcherStateChanged(WatcherState.CLOSED, WatcherState.UNSYNCED);
        watches.watcherStateChanged(WatcherState.UNSYNCED, WatcherState.VICTIM);
        assertThat(metrics.text())
                .contains(
                        "nightjar_watch_watchers{state=\"synced\"} 1\n",
                        "nightjar_watch_watchers{state=\"unsynced\"} 1\n",
                        "nightjar_watch_watchers{state=\"victim\"} 1\n");
    }

    @Test
    void scans_and_failures_are_counted() {
        watches.catchUpPassCompleted(1000);
        watches.catchUpPassCompleted(24);
        watches.streamFailed(new IllegalStateException("cannot read"));
        assertThat(metrics.text())
                .contains(
                        "nightjar_watch_catch_up_scans_total 2\n",
                        "nightjar_watch_catch_up_changes_total 1024\n",
                        "etcd_network_server_stream_failures_total{API=\"watch\",Type=\"send\"} 1\n");
    }

    private static StalledStream stalled(long atSeconds) {
        StreamInfo stream = new StreamInfo(3, new ClientInfo("10.0.0.7:4711", "", false, false), 20, 17, 65_536, false);
        long now = TimeUnit.SECONDS.toNanos(atSeconds);
        return new StalledStream(stream, 1200, now - TimeUnit.SECONDS.toNanos(35), now);
    }

    @Test
    void stalled_streams_are_logged_once_a_minute() {
        watches.streamsStalled(1, stalled(-100));
        watches.streamsStalled(2, stalled(-90));
        watches.streamsStalled(0, stalled(-41));
        assertThat(lines.events()).hasSize(1);
        watches.streamsStalled(0, stalled(-40));
        assertThat(lines.events()).hasSize(2);
        assertThat(lines.events().getLast().getKeyValuePairs().toString())
                .contains(
                        "remote-addr=\"10.0.0.7:4711\"",
                        "waiting-watchers=\"17\"",
                        "lag-revisions=\"1200\"",
                        "queued-bytes=\"65536\"",
                        "waiting-for=\"PT35S\"",
                        "stalled-streams=\"3\"");
        assertThat(metrics.text()).contains("nightjar_watch_stalled_streams 3\n");
        watches.streamsStalled(-3, null);
        assertThat(metrics.text()).contains("nightjar_watch_stalled_streams 0\n");
    }
}
