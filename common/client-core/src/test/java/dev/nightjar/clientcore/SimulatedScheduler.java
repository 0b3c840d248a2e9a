/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Simulated time, which passes only while the test's thread waits. That thread also runs the timers. Tasks that may block
 * have threads of their own, but only one thread runs at a time, until it ends or waits. What a task throws fails the test.
 */
public final class SimulatedScheduler implements Scheduler {
    public static final long SEED = Long.getLong("nightjar.seed", 1);

    /** The clock overflows during a test, as {@link System#nanoTime} may. */
    private static final long ORIGIN_NANOS = Long.MAX_VALUE - TimeUnit.SECONDS.toNanos(3);

    private record Timer(long dueNanos, long sequence, Runnable task, Future<?> handle) {}

    private record Waiter(BooleanSupplier ready, Runnable resume) {}

    private final Queue<Timer> timers =
            new PriorityQueue<>(Comparator.comparingLong(Timer::dueNanos).thenComparingLong(Timer::sequence));
    private final List<Waiter> waiters = new ArrayList<>();
    private final List<Throwable> failures = new ArrayList<>();
    private final Semaphore yielded = new Semaphore(0);
    private final CallbackThreads threads = new CallbackThreads(Errors.CLIENT_CLOSED, this);
    private final Random random;
    private long elapsedNanos;
    private long sequence;
    private boolean inTask;
    private boolean shutdown;

    public SimulatedScheduler(long seed) {
        random = new Random(seed);
    }

    public CallbackThreads threads() {
        return threads;
    }

    public Duration elapsed() {
        return Duration.ofNanos(elapsedNanos);
    }

    public void advance(Duration time) {
        waitFor(() -> false, time.toNanos());
    }

    private void waitFor(BooleanSupplier condition, long timeoutNanos) {
        long deadline = elapsedNanos + timeoutNanos;
        BooleanSupplier ready = () -> condition.getAsBoolean() || elapsedNanos >= deadline;
        var _ = addTimer(() -> {}, timeoutNanos);
        if (inTask) {
            var resumed = new Semaphore(0);
            waiters.add(new Waiter(ready, resumed::release));
            yielded.release();
            resumed.acquireUninterruptibly();
        } else {
            while (!ready.getAsBoolean()) {
                waiters.stream()
                        .filter(waiter -> waiter.ready().getAsBoolean())
                        .findFirst()
                        .ifPresentOrElse(this::resume, this::runTimer);
            }
        }
    }

    private void resume(Waiter waiter) {
        waiters.remove(waiter);
        inTask = true;
        waiter.resume().run();
        yielded.acquireUninterruptibly();
        inTask = false;
        if (!failures.isEmpty()) {
            throw new AssertionError("a task failed", failures.removeFirst());
        }
    }

    private void runTimer() {
        Timer timer = timers.remove();
        elapsedNanos = timer.dueNanos();
        if (!timer.handle().isCancelled()) {
            timer.task().run();
        }
    }

    private Future<?> addTimer(Runnable task, long delayNanos) {
        var handle = new CompletableFuture<>();
        timers.add(new Timer(elapsedNanos + Math.max(0, delayNanos), sequence++, task, handle));
        return handle;
    }

    @Override
    public long nanoTime() {
        return ORIGIN_NANOS + elapsedNanos;
    }

    @Override
    public Random random() {
        return random;
    }

    @Override
    public void execute(Runnable task) {
        Thread thread = Thread.ofVirtual().unstarted(() -> {
            try {
                task.run();
            } catch (RuntimeException | Error e) {
                failures.add(e);
            } finally {
                yielded.release();
            }
        });
        waiters.add(new Waiter(() -> true, thread::start));
    }

    @Override
    public Future<?> schedule(Runnable task, long delayNanos) {
        if (shutdown) {
            throw new RejectedExecutionException();
        }
        return addTimer(task, delayNanos);
    }

    @Override
    public Future<?> repeat(Runnable task, long periodNanos) {
        var handle = new CompletableFuture<>();
        repeatUntil(handle, task, periodNanos);
        return handle;
    }

    private void repeatUntil(Future<?> handle, Runnable task, long periodNanos) {
        Runnable tick = () -> {
            if (!shutdown && !handle.isCancelled()) {
                repeatUntil(handle, task, periodNanos);
                task.run();
            }
        };
        var _ = schedule(tick, periodNanos);
    }

    @Override
    public boolean await(CountDownLatch latch, long timeoutNanos) {
        waitFor(() -> latch.getCount() == 0, timeoutNanos);
        return latch.getCount() == 0;
    }

    @Override
    public <T> T get(Future<T> future, long timeoutNanos)
            throws InterruptedException, ExecutionException, TimeoutException {
        waitFor(future::isDone, timeoutNanos);
        return future.get(0, TimeUnit.NANOSECONDS);
    }

    @Override
    public <T> @Nullable T poll(BlockingQueue<T> queue, long timeoutNanos) {
        waitFor(() -> !queue.isEmpty(), timeoutNanos);
        return queue.poll();
    }

    @Override
    public void shutdownTimer() {
        shutdown = true;
    }

    @Override
    public void close() {
        advance(ofSeconds(1));
        assertThat(waiters).as("tasks that outlive the store").isEmpty();
    }
}
