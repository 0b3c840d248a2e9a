/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;

/**
 * The threads, clock and randomness of one shard.
 *
 * @param eventLoop runs the shard's tasks serially, never inline; owns all of the shard's state
 * @param historyReader runs disk reads. Shared by all shards, each of which submits at most three tasks at a time
 * @param nanoClock monotonic time in nanoseconds
 * @param random seeds the hash tables and adds jitter to progress notifications
 */
public record WatchEnvironment(
        Executor eventLoop, Executor historyReader, Timer timer, LongSupplier nanoClock, RandomGenerator random) {
    /** Runs a task once on the event loop, after a delay. */
    @FunctionalInterface
    public interface Timer {
        void schedule(Runnable task, long delayNanos);
    }
}
