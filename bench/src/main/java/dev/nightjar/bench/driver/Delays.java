/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import java.time.Duration;
import java.util.concurrent.locks.LockSupport;

/** Interruptible waits with sub-millisecond precision, for schedules and polling. */
public final class Delays {
    private Delays() {}

    public static void waitFor(Duration duration) throws InterruptedException {
        waitUntil(System.nanoTime() + duration.toNanos());
    }

    /** Waits until {@link System#nanoTime} reaches {@code dueNanos}, and returns at once if it has. */
    public static void waitUntil(long dueNanos) throws InterruptedException {
        while (dueNanos - System.nanoTime() > 0) {
            LockSupport.parkNanos(dueNanos - System.nanoTime());
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
        }
    }
}
