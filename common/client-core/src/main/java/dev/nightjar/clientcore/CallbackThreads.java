/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.nightjar.base.ElasticExecutor;
import io.grpc.Status;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Runs the callbacks and timers of a store until it is closed. A callback that blocks delays no other one. Thread-safe. */
public final class CallbackThreads implements Executor {
    private final CountDownLatch closed = new CountDownLatch(1);
    private final ListenerScheduler listeners = new ListenerScheduler(this);
    private final Status closedStatus;
    private final Scheduler scheduler;

    /** @param closedStatus the error of calls and streams once the store is closed */
    public CallbackThreads(Status closedStatus) {
        this(closedStatus, new SystemScheduler());
    }

    CallbackThreads(Status closedStatus, Scheduler scheduler) {
        this.closedStatus = closedStatus;
        this.scheduler = scheduler;
    }

    public Scheduler scheduler() {
        return scheduler;
    }

    @Override
    public void execute(Runnable task) {
        scheduler.execute(task);
    }

    /**
     * Returns a handle that runs a task which calls a listener, subject to the {@link ListenerScheduler}. It must not be used
     * again before the task has started.
     *
     * @param task returns whether it has called its listener
     */
    public Runnable forListener(BooleanSupplier task) {
        return listeners.register(task);
    }

    /** Like {@link #forListener}, for the store's own work, which must not wait for listeners. */
    public Runnable forOwnTask(BooleanSupplier task) {
        Runnable preallocated = ElasticExecutor.preallocate(() -> {
            boolean unused = task.getAsBoolean();
        });
        return () -> execute(preallocated);
    }

    /** Runs a short task that does not block after a delay, or at once if the store is closed. */
    @CanIgnoreReturnValue
    public Future<?> schedule(Runnable task, long delayNanos) {
        try {
            return scheduler.schedule(task, delayNanos);
        } catch (RejectedExecutionException e) {
            task.run();
            return CompletableFuture.completedFuture(null);
        }
    }

    /** Runs a short task that does not block periodically, until it is cancelled or the store is closed. */
    public Future<?> repeat(Runnable task, long periodNanos) {
        try {
            return scheduler.repeat(task, periodNanos);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.completedFuture(null);
        }
    }

    /** Makes requests and streams fail instead of retrying. A delayed retry still runs, and fails its request. */
    public void markClosed() {
        closed.countDown(); // first, so that a rejected task finds the store closed
        scheduler.shutdownTimer();
    }

    public boolean isClosed() {
        return closed.getCount() == 0;
    }

    public Status closedStatus() {
        return closedStatus;
    }

    /** Throws {@link dev.nightjar.UnavailableException} if the store is closed. */
    public void checkOpen() {
        if (isClosed()) {
            throw Errors.of(closedStatus);
        }
    }

    /** Waits for at most a timeout, and returns whether {@link #close} has been called. */
    public boolean awaitClose(long timeoutMillis) throws InterruptedException {
        return scheduler.await(closed, TimeUnit.MILLISECONDS.toNanos(timeoutMillis));
    }

    /**
     * Stops the threads: waits for running callbacks, interrupts them after a timeout, and waits again. Does not wait
     * if called from a callback. Tasks submitted later still run, so that a late subscriber receives its error.
     */
    public void close() {
        markClosed();
        scheduler.close();
    }
}
