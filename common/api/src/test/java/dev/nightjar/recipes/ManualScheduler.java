/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.time.Duration;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Simulated time, which passes only while the test waits. Tasks run on the test's thread. */
final class ManualScheduler implements Scheduler {
    /** The clock overflows during a test, as {@link System#nanoTime} may. */
    private static final long ORIGIN_NANOS = Long.MAX_VALUE - TimeUnit.SECONDS.toNanos(3);

    private record Timer(long dueNanos, long sequence, Runnable task) {}

    private final Queue<Timer> timers =
            new PriorityQueue<>(Comparator.comparingLong(Timer::dueNanos).thenComparingLong(Timer::sequence));
    private long elapsedNanos;
    private long sequence;

    Duration elapsed() {
        return Duration.ofNanos(elapsedNanos);
    }

    boolean isIdle() {
        return timers.isEmpty();
    }

    void advance(Duration time) {
        var _ = await(new CountDownLatch(1), time.toNanos());
    }

    /** Lets time pass without running a task, as in a paused process. */
    void pause(Duration time) {
        elapsedNanos += time.toNanos();
    }

    @Override
    public long nanoTime() {
        return ORIGIN_NANOS + elapsedNanos;
    }

    @Override
    public void schedule(Runnable task, long delayNanos) {
        timers.add(new Timer(elapsedNanos + delayNanos, sequence++, task));
    }

    @Override
    public boolean await(CountDownLatch latch, long timeoutNanos) {
        long deadline = elapsedNanos + Math.max(0, timeoutNanos);
        while (latch.getCount() > 0) {
            if (timers.isEmpty() || timers.element().dueNanos() > deadline) {
                elapsedNanos = deadline;
                return false;
            }
            Timer timer = timers.remove();
            elapsedNanos = Math.max(elapsedNanos, timer.dueNanos());
            timer.task().run();
        }
        return true;
    }
}
