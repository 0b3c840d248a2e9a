/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.integrity;

import dev.nightjar.base.Throttle;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.compaction.Compaction;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies the store's checksums in the background, so that corruption is found before a read hits it. The store
 * reports corruption through {@link StoreReader#corruption}. Passes run on the maintenance thread; the public methods are
 * thread-safe.
 */
public final class Scrubber {

    private static final Logger LOG = LoggerFactory.getLogger(Scrubber.class);
    private static final Duration INITIAL_DELAY = Duration.ofSeconds(1);
    private static final long MAX_BYTES_PER_SECOND = 32 << 20;

    /** Limits scrubbing to a fifth of the disk's time while clients are writing. */
    private static final int DELAY_FACTOR = 4;

    /**
     * Not {@code --max-throttle-delay}: no request waits for a scrub, so it can back off much further on a slow disk.
     */
    private static final Duration MAX_DELAY = Duration.ofSeconds(10);

    private final StoreReader store;
    private final Supplier<Compaction> compaction;
    private final ScheduledExecutorService executor;
    private final InstantSource clock;
    private final Throttle throttle = new Throttle(DELAY_FACTOR, MAX_DELAY);
    private final LongAdder scrubbedBytes = new LongAdder();
    private final LongAdder failedPasses = new LongAdder();
    private volatile boolean enabled;
    private volatile long lastPassSeconds;
    private boolean running;
    private boolean requested;
    private long passBytes;

    public Scrubber(
            StoreReader store,
            Supplier<Compaction> compaction,
            ScheduledExecutorService executor,
            InstantSource clock) {
        this.store = store;
        this.compaction = compaction;
        this.executor = executor;
        this.clock = clock;
    }

    /** Schedules a first pass shortly and then one per interval. Does nothing unless the interval is positive. */
    public void start(Duration interval) {
        enabled = interval.isPositive();
        if (enabled) {
            var _ = executor.scheduleWithFixedDelay(
                    this::beginPass, INITIAL_DELAY.toNanos(), interval.toNanos(), TimeUnit.NANOSECONDS);
        }
    }

    /** Starts an extra pass, after the current one if there is one. */
    public void requestPass() {
        if (enabled) {
            schedule(
                    () -> {
                        requested = true;
                        beginPass();
                    },
                    0);
        }
    }

    public long scrubbedBytes() {
        return scrubbedBytes.sum();
    }

    public long failedPasses() {
        return failedPasses.sum();
    }

    /** Returns the Unix time at which the last successful pass ended, or 0. */
    public long lastPassSeconds() {
        return lastPassSeconds;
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
            int bytes = compaction.get().scrubStep();
            if (bytes > 0) {
                passBytes += bytes;
                scrubbedBytes.add(bytes);
                long nowNanos = System.nanoTime();
                throttle.record(nowNanos - startNanos, store.publishedRevision(), nowNanos);
                long rateLimitNanos = TimeUnit.SECONDS.toNanos(bytes) / MAX_BYTES_PER_SECOND;
                schedule(this::step, Math.max(rateLimitNanos, throttle.remainingNanos(nowNanos)));
                return;
            }
            lastPassSeconds = clock.instant().getEpochSecond();
            LOG.atInfo().addKeyValue("bytes", passBytes).log("finished scrubbing the store");
        } catch (IOException | RuntimeException e) {
            failedPasses.increment();
            LOG.atWarn().addKeyValue("error", e.getMessage()).log("failed to scrub the store");
        }
        running = false;
        if (requested) {
            beginPass();
        }
    }

    private void schedule(Runnable task, long delayNanos) {
        try {
            var _ = executor.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("scrubbing stopped because the member is shutting down");
        }
    }
}
