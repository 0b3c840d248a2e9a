/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.core.watch.stats.WatchSurvey;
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
 * Brings to a scrape what only the event loops know: how far watchers lag, and what is queued for their streams. Any
 * thread but a loop; one survey at a time, whoever asks. A loop that is too busy to answer soon holds up no scrape: the
 * figures of the last survey are shown then.
 */
final class WatchFigures {
    /**
     * As long as a scrape may be made to wait; all loops answer within milliseconds unless millions of watchers lag.
     */
    static final Duration PATIENCE = Duration.ofMillis(500);

    private static final Logger LOG = LoggerFactory.getLogger(WatchFigures.class);

    private final Supplier<CompletableFuture<WatchSurvey>> surveyor;
    private final Duration patience;
    private volatile WatchSurvey last = WatchSurvey.NONE;
    private CompletableFuture<Void> underWay = CompletableFuture.completedFuture(null); // guarded by this

    WatchFigures(Supplier<CompletableFuture<WatchSurvey>> surveyor, Duration patience) {
        this.surveyor = surveyor;
        this.patience = patience;
    }

    void show(Metrics metrics) {
        metrics.beforeScrape(this::refresh);
        metrics.watchQueuedBytes.bind(() -> last.totals().queuedBytes());
        metrics.watchLag.bind(() -> last.lag(0.5), "0.5");
        metrics.watchLag.bind(() -> last.lag(0.99), "0.99");
        metrics.watchLag.bind(() -> last.lag(1), "1");
    }

    private void refresh() {
        try {
            current().get(patience.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException | RejectedExecutionException | ExecutionException e) {
            LOG.atDebug().setCause(e).log("failed to collect watch stats; exporting the previous values");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized CompletableFuture<Void> current() {
        if (underWay.isDone()) {
            underWay = surveyor.get().thenAccept(survey -> last = survey);
        }
        return underWay;
    }
}
