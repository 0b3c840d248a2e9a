/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs tasks that may block, now or after a delay. It replaces virtual threads and the delays and timeouts of {@link
 * CompletableFuture}, whose scheduler threads belong to the JVM and would outlive an embedded server. Thread-safe.
 *
 * <p>A task waits for another one only if no thread can be started, so callers must limit how many they submit. No task
 * is lost, because a future may depend on it: delays end early on {@link #close}, and later tasks get a thread each.
 */
public final class TaskRunner implements Executor, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(TaskRunner.class);

    private final Supervisor supervisor;
    private final ElasticExecutor workers;
    private final ScheduledThreadPoolExecutor timer;
    private volatile boolean closed;

    /** @param name prefix of the thread names */
    public TaskRunner(ThreadTracker threads, String name) {
        supervisor = threads.supervisor();
        timer = new ScheduledThreadPoolExecutor(1, threads.factory(name + "-timer"));
        timer.setRemoveOnCancelPolicy(true);
        timer.prestartCoreThread();
        try {
            workers = new ElasticExecutor(threads.factory(name + "-worker"));
        } catch (Error e) {
            timer.shutdown();
            throw e;
        }
    }

    @Override
    public void execute(Runnable task) {
        try {
            workers.execute(() -> {
                try {
                    task.run();
                } catch (RuntimeException e) {
                    LOG.error("a background task failed", e);
                }
            });
        } catch (Error e) {
            supervisor.fail(e); // the caller may be a library that swallows it
            throw e;
        }
    }

    /** Runs a task after a delay, or at once if this is closed. */
    public void executeAfter(long millis, Runnable task) {
        executeAfter(millis, this, task);
    }

    /** Runs a task after a delay on another executor, whose {@code execute} must not block. Occupies no worker. */
    public void executeAfter(long millis, Executor executor, Runnable task) {
        try {
            var unused = scheduleOnTimer(() -> executor.execute(task), TimeUnit.MILLISECONDS.toNanos(millis));
        } catch (RejectedExecutionException e) {
            executor.execute(task);
        }
    }

    /**
     * Runs a task after a delay unless it is cancelled.
     *
     * @throws RejectedExecutionException if this is closed
     */
    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
        return scheduleOnTimer(() -> execute(task), unit.toNanos(delay));
    }

    /**
     * Like {@link CompletableFuture#orTimeout}. Returns {@code future}. After a timeout its dependent stages run on the
     * only timer thread, so they must not block.
     */
    public <T> CompletableFuture<T> orTimeout(CompletableFuture<T> future, Duration timeout) {
        if (!future.isDone()) {
            Runnable expire = () -> future.completeExceptionally(new TimeoutException());
            try {
                // Thousands of timeouts may expire at once, so they do not get a worker each.
                Future<?> scheduled = scheduleOnTimer(expire, timeout.toNanos());
                var unused = future.whenComplete((result, thrown) -> scheduled.cancel(false));
            } catch (RejectedExecutionException e) {
                expire.run();
            }
        }
        return future;
    }

    private synchronized ScheduledFuture<?> scheduleOnTimer(Runnable task, long delayNanos) {
        if (closed) {
            throw new RejectedExecutionException("closed");
        }
        return timer.schedule(supervisor.guard(task), delayNanos, TimeUnit.NANOSECONDS);
    }

    public boolean isClosed() {
        return closed;
    }

    /** Ends all delays and lets the threads exit once they are idle. Does not wait; see {@link ThreadTracker#join}. */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
        }
        for (Runnable delayed : List.copyOf(timer.getQueue())) {
            if (timer.remove(delayed)) {
                delayed.run();
            }
        }
        timer.shutdown();
        workers.close();
    }
}
