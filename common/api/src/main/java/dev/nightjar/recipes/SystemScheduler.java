/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Real time, and the timer that all recipes share. */
enum SystemScheduler implements Scheduler {
    INSTANCE;

    @Override
    public long nanoTime() {
        return System.nanoTime();
    }

    /** Reads the wall clock. */
    long epochMicros() {
        return ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
    }

    @Override
    public void schedule(Runnable task, long delayNanos) {
        Threads.schedule(task, delayNanos);
    }

    @Override
    public boolean await(CountDownLatch latch, long timeoutNanos) throws InterruptedException {
        return latch.await(timeoutNanos, TimeUnit.NANOSECONDS);
    }
}
