/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs tasks one at a time, in submission order, on the threads of another executor. A task that throws is logged and
 * does not affect later tasks. Thread-safe.
 */
public class SerialExecutor implements Executor {
    private static final Logger LOG = LoggerFactory.getLogger(SerialExecutor.class);

    private final Executor delegate;
    private final int maxQueuedTasks;

    /** Its monitor is never held while a task runs. */
    @GuardedBy("tasks")
    private final Queue<Runnable> tasks = new ArrayDeque<>();

    @GuardedBy("tasks")
    private boolean running;

    /** Creates an executor with an unbounded queue. */
    public SerialExecutor(Executor delegate) {
        this(delegate, Integer.MAX_VALUE);
    }

    public SerialExecutor(Executor delegate, int maxQueuedTasks) {
        this.delegate = delegate;
        this.maxQueuedTasks = maxQueuedTasks;
    }

    /**
     * Queues a task.
     *
     * @throws RejectedExecutionException if the queue is full, or if the delegate rejects the work, which drops all
     *     queued tasks
     */
    @Override
    public final void execute(Runnable task) {
        execute(task, delegate);
    }

    /** Like {@link #execute(Runnable)}, but if no task is running or queued, {@code runner} replaces the delegate. */
    public final void execute(Runnable task, Executor runner) {
        synchronized (tasks) {
            if (tasks.size() >= maxQueuedTasks) {
                throw new RejectedExecutionException("more than " + maxQueuedTasks + " tasks are queued");
            }
            tasks.add(task);
            if (running) {
                return;
            }
            running = true;
        }
        scheduleDrain(runner);
    }

    private void scheduleDrain(Executor runner) {
        try {
            runner.execute(this::drain);
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfError(e);
            synchronized (tasks) {
                tasks.clear();
                running = false;
            }
            throw e;
        }
    }

    private void drain() {
        for (Runnable task = poll(); task != null; task = poll()) {
            try {
                task.run();
            } catch (RuntimeException | Error e) {
                Supervisor.reportIfError(e);
                LOG.error("a serial task failed", e);
            }
        }
    }

    private @Nullable Runnable poll() {
        synchronized (tasks) {
            Runnable task = tasks.poll();
            running = task != null;
            return task;
        }
    }
}
