/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Executor;

/** A clock and timer that the test advances. */
final class ManualTimer implements WatchEnvironment.Timer {
    private record Task(long at, Runnable task) {}

    private final Executor loop;
    private final List<Task> tasks = new ArrayList<>();
    private long now = -1_000_000; // System.nanoTime() can be negative too

    ManualTimer(Executor loop) {
        this.loop = loop;
    }

    @Override
    public void schedule(Runnable task, long delayNanos) {
        tasks.add(new Task(now + delayNanos, task));
    }

    long now() {
        return now;
    }

    /** Simulates time spent inside a task, without firing timers. */
    void work(long nanos) {
        now += nanos;
    }

    int pending() {
        return tasks.size();
    }

    /** Advances by {@code nanos}, stopping early to fire the next due timer. Returns the time remaining. */
    long advance(long nanos) {
        long end = now + nanos;
        Task next = tasks.stream()
                .filter(task -> task.at() <= end)
                .min(Comparator.comparingLong(Task::at))
                .orElse(null);
        if (next == null) {
            now = end;
            return 0;
        }
        tasks.remove(next);
        now = Math.max(now, next.at());
        loop.execute(next.task());
        return end - now;
    }
}
