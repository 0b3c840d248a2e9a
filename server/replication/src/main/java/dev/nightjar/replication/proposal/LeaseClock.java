/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Measures the time that counts against leases, which excludes the time in which this member could not be reached:
 * before it accepts clients, after it has stopped accepting them, and while its process is paused. A clock that runs
 * slow is always safe; see {@link dev.nightjar.state.lease.Lessor}. Thread-safe.
 */
public final class LeaseClock {
    /** The leader reads the clock on every tick, so a longer time between two readings is a pause. */
    private static final long MAX_STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private final LongSupplier nanoTime;

    @GuardedBy("this")
    private boolean running;

    @GuardedBy("this")
    private long lastNanos;

    @GuardedBy("this")
    private long elapsedNanos;

    /** Creates a stopped clock. */
    public LeaseClock(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
    }

    /** Starts the clock when the member accepts clients. */
    public synchronized void start() {
        running = true;
        lastNanos = nanoTime.getAsLong();
    }

    /** Stops the clock before the member disconnects its clients. */
    public synchronized void stop() {
        running = false;
    }

    /** Returns the time that has been counted, in milliseconds. */
    public synchronized long millis() {
        if (running) {
            long now = nanoTime.getAsLong();
            elapsedNanos += Math.min(now - lastNanos, MAX_STEP_NANOS);
            lastNanos = now;
        }
        return TimeUnit.NANOSECONDS.toMillis(elapsedNanos);
    }
}
