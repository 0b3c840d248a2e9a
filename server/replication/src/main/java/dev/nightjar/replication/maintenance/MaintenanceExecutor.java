/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import java.io.IOException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The thread and the clock of the maintenance jobs. Reports failures after which the store is unusable. Thread-safe. */
final class MaintenanceExecutor {
    private static final Logger LOG = LoggerFactory.getLogger(MaintenanceExecutor.class);

    private final ScheduledExecutorService delegate;
    private final LongSupplier clock;
    private final Consumer<Throwable> onFatalError;
    private volatile boolean closed;

    MaintenanceExecutor(ScheduledExecutorService delegate, LongSupplier clock, Consumer<Throwable> onFatalError) {
        this.delegate = delegate;
        this.clock = clock;
        this.onFatalError = onFatalError;
    }

    long nanoTime() {
        return clock.getAsLong();
    }

    void schedule(Runnable task, long delayNanos) {
        try {
            var _ = delegate.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("maintenance has stopped; the remaining work resumes after a restart");
        }
    }

    boolean tryExecute(Runnable task) {
        try {
            delegate.execute(task);
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }

    /** Runs a task with a fixed delay. Any failure is fatal. */
    void repeat(Task task, long seconds) {
        var _ = delegate.scheduleWithFixedDelay(() -> runOrFail(task), seconds, seconds, TimeUnit.SECONDS);
    }

    /** Runs a task on the calling thread. Any failure is fatal. */
    void runOrFail(Task task) {
        try {
            task.run();
        } catch (IOException | RuntimeException | Error e) {
            fail(e);
        }
    }

    void fail(Throwable failure) {
        onFatalError.accept(failure);
    }

    /** Tells the jobs to run no further slices. */
    void close() {
        closed = true;
    }

    boolean isClosed() {
        return closed;
    }

    @FunctionalInterface
    interface Task {
        void run() throws IOException;
    }
}
