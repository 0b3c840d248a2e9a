/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.watch.stats.WatchStats;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Exports watcher lag and queued bytes, which are collected from the event loops before each scrape. Concurrent scrapes
 * share one collection. If an event loop is too busy to respond in time, the previous values are exported. Thread-safe.
 */
final class WatchLagMetrics {
    /** The maximum delay of a scrape. Collection takes milliseconds unless millions of watchers are lagging. */
    static final Duration COLLECT_TIMEOUT = Duration.ofMillis(500);

    private static final Logger LOG = LoggerFactory.getLogger(WatchLagMetrics.class);

    private final Supplier<CompletableFuture<WatchStats>> collector;
    private final Duration timeout;
    private volatile WatchStats last = WatchStats.EMPTY;

    @GuardedBy("this")
    private CompletableFuture<Void> inFlight = CompletableFuture.completedFuture(null);

    WatchLagMetrics(Supplier<CompletableFuture<WatchStats>> collector, Duration timeout) {
        this.collector = collector;
        this.timeout = timeout;
    }

    void bind(Metrics metrics) {
        metrics.beforeScrape(this::refresh);
        metrics.watchQueuedBytes.bind(() -> last.totals().queuedBytes());
        metrics.watchLag.bind(() -> last.lag(0.5), "0.5");
        metrics.watchLag.bind(() -> last.lag(0.99), "0.99");
        metrics.watchLag.bind(() -> last.lag(1), "1");
    }

    private void refresh() {
        try {
            collect().get(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException | RejectedExecutionException | ExecutionException e) {
            LOG.atDebug().setCause(e).log("failed to collect watch stats; exporting the previous values");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized CompletableFuture<Void> collect() {
        if (inFlight.isDone()) {
            inFlight = collector.get().thenAccept(stats -> last = stats);
        }
        return inFlight;
    }
}
