/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The clock, timers, threads and jitter of a store. Tests simulate all of these, so timed waits must also go through
 * this interface. Thread-safe.
 */
public interface Scheduler extends Executor {
    /** Reads the monotonic clock. */
    long nanoTime();

    /** Returns a generator for the calling thread. */
    Random random();

    /** Runs a task that may block. Works even after {@link #close}. */
    @Override
    void execute(Runnable task);

    /** Runs a short, non-blocking task after a delay. */
    Future<?> schedule(Runnable task, long delayNanos);

    /** Runs a short, non-blocking task periodically. */
    Future<?> repeat(Runnable task, long periodNanos);

    /** Like {@link CountDownLatch#await(long, TimeUnit)}. */
    boolean await(CountDownLatch latch, long timeoutNanos) throws InterruptedException;

    /** Like {@link Future#get(long, TimeUnit)}. */
    <T> T get(Future<T> future, long timeoutNanos) throws InterruptedException, ExecutionException, TimeoutException;

    /** Like {@link BlockingQueue#poll(long, TimeUnit)}. */
    <T> @Nullable T poll(BlockingQueue<T> queue, long timeoutNanos) throws InterruptedException;

    /** Ends periodic tasks, and makes new timers throw {@link RejectedExecutionException}. Delayed tasks still run. */
    void shutdownTimer();

    /** Stops the threads, after {@link #shutdownTimer}. */
    void close();
}
