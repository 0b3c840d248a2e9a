/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.server.metrics.Metrics;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies the store's files in the background, so that corruption is found before a read needs the bytes. The store
 * itself reports a finding, through {@link MvccStore#corruption}. Runs on the maintenance thread.
 */
final class Scrubber {
    private static final Logger LOG = LoggerFactory.getLogger(Scrubber.class);

    private static final Duration FIRST_DELAY = Duration.ofSeconds(1);
    private static final long MAX_BYTES_PER_SECOND = 32 << 20;

    /** The delay after a step is at least this multiple of its duration, which protects a slow or busy disk. */
    private static final int DELAY_FACTOR = 4;

    private final MvccStore store;
    private final ScheduledExecutorService thread;
    private final Metrics metrics;
    private final InstantSource clock;
    private volatile boolean enabled;
    private volatile long lastPassSeconds;
    private boolean running;
    private boolean requested;
    private long passBytes;

    Scrubber(MvccStore store, ScheduledExecutorService thread, Metrics metrics, InstantSource clock) {
        this.store = store;
        this.thread = thread;
        this.metrics = metrics;
        this.clock = clock;
        metrics.lastScrub.follow(() -> lastPassSeconds);
    }

    /** Schedules a pass soon and then one per interval; does nothing unless the interval is positive. */
    void start(Duration interval) {
        enabled = interval.isPositive();
        if (enabled) {
            var _ = thread.scheduleWithFixedDelay(
                    this::beginPass, FIRST_DELAY.toNanos(), interval.toNanos(), TimeUnit.NANOSECONDS);
        }
    }

    /** Starts an extra pass, after the current one if there is one. Any thread. */
    void requestPass() {
        if (enabled) {
            schedule(
                    () -> {
                        requested = true;
                        beginPass();
                    },
                    0);
        }
    }

    private void beginPass() {
        if (!running) {
            running = true;
            requested = false;
            passBytes = 0;
            step();
        }
    }

    private void step() {
        long startNanos = System.nanoTime();
        try {
            int bytes = store.compaction().scrubStep();
            if (bytes > 0) {
                passBytes += bytes;
                metrics.scrubbedBytes.inc(bytes);
                long throttleNanos = TimeUnit.SECONDS.toNanos(bytes) / MAX_BYTES_PER_SECOND;
                schedule(this::step, Math.max(throttleNanos, DELAY_FACTOR * (System.nanoTime() - startNanos)));
                return;
            }
            lastPassSeconds = clock.instant().getEpochSecond();
            LOG.atInfo().addKeyValue("bytes", passBytes).log("finished scrubbing the store");
        } catch (IOException | RuntimeException e) {
            metrics.scrubFailures.inc();
            LOG.atWarn().addKeyValue("error", e.getMessage()).log("failed to scrub the store");
        }
        running = false;
        if (requested) {
            beginPass();
        }
    }

    private void schedule(Runnable task, long delayNanos) {
        try {
            var _ = thread.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("scrubbing ends with the member");
        }
    }
}
