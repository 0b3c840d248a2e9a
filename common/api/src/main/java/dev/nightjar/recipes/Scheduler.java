/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.util.concurrent.CountDownLatch;

/**
 * The clock and timer of a session. Tests simulate the clock and the timer, so timed waits must also go through this
 * interface. Thread-safe.
 */
interface Scheduler {
    /** Reads the monotonic clock. */
    long nanoTime();

    /** Runs a non-blocking task after a delay. */
    void schedule(Runnable task, long delayNanos);

    /** Like {@link CountDownLatch#await(long, TimeUnit)}. */
    boolean await(CountDownLatch latch, long timeoutNanos) throws InterruptedException;
}
