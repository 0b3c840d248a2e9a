/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import dev.nightjar.watch.WatchEnvironment;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.random.RandomGenerator;

/** A manually driven event loop, history reader and clock for a watch shard. */
final class ManualWatchEnvironment {
    /** Longer than any throttle delay. */
    private static final long LONG_NANOS = 1_000_000_000;

    private record Timer(long atNanos, Runnable task) {}

    private final Queue<Runnable> loop = new ArrayDeque<>();
    private final Queue<Runnable> reader = new ArrayDeque<>();
    private final PriorityQueue<Timer> timers = new PriorityQueue<>(Comparator.comparingLong(Timer::atNanos));
    private long nowNanos;

    WatchEnvironment environment(RandomGenerator random) {
        return new WatchEnvironment(
                loop::add,
                reader::add,
                (task, delay) -> timers.add(new Timer(nowNanos + delay, task)),
                () -> nowNanos,
                random);
    }

    /** Runs at most the given number of tasks. */
    void run(int tasks) {
        for (int i = 0; i < tasks && runOne(); i++) {}
    }

    private boolean runOne() {
        Runnable task = loop.poll();
        if (task == null) {
            task = reader.poll();
        }
        if (task != null) {
            task.run();
        }
        return task != null;
    }

    void advanceClock(long nanos) {
        nowNanos += nanos;
        while (!timers.isEmpty() && timers.peek().atNanos <= nowNanos) {
            loop.add(timers.remove().task);
        }
    }

    /** Runs all tasks, including delayed ones. */
    void runAll() {
        for (int i = 0; i < 10; i++) {
            run(100_000);
            advanceClock(LONG_NANOS);
        }
        run(100_000);
    }
}
