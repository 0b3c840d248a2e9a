/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.stats.WatchStats;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

class WatchLagMetricsTest {
    private final Metrics metrics = new Metrics();
    private final List<CompletableFuture<WatchStats>> collections = new ArrayList<>();

    private CompletableFuture<WatchStats> collect() {
        collections.add(new CompletableFuture<>());
        return collections.getLast();
    }

    @Test
    void pending_collection_neither_blocks_scrapes_nor_is_repeated() {
        new WatchLagMetrics(this::collect, Duration.ofMillis(1)).bind(metrics);
        assertThat(metrics.text()).contains("nightjar_watch_lag_revisions{quantile=\"1\"} 0\n");
        assertThat(metrics.text()).contains("nightjar_watch_queued_bytes 0\n");
        assertThat(collections).as("scrapes share the pending collection").hasSize(1);

        collections.getFirst().complete(WatchStats.EMPTY);
        assertThat(metrics.text()).contains("nightjar_watch_queued_bytes 0\n");
        assertThat(collections).hasSize(2);
    }

    @Test
    void scrape_succeeds_after_the_event_loops_have_stopped() {
        new WatchLagMetrics(
                        () -> {
                            throw new RejectedExecutionException("event executor terminated");
                        },
                        Duration.ofMinutes(1))
                .bind(metrics);
        assertThat(metrics.text()).contains("nightjar_watch_queued_bytes 0\n");
    }
}
