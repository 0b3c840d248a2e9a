/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A pool that gives each task a thread, so that a task that blocks delays no other one. Callers must limit how many
 * tasks they submit. Thread-safe.
 *
 * <p>Unlike a cached thread pool, it loses no task if a thread cannot be started. The task then waits for the next free
 * worker, of which at least one always exists, while a dedicated thread keeps trying to start more.
 */
public final class ElasticExecutor implements Executor, AutoCloseable {
    private static final long KEEP_ALIVE_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** The JVM prints a warning for each thread that it cannot start. */
    private static final long START_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final ThreadFactory threads;
    private final Thread starter;

    // The monitor is never held while a task runs or a thread starts.
    /** A stack, so that surplus workers time out. It has capacity for all workers. */
    @GuardedBy("this")
    private final ArrayList<Worker> idle = new ArrayList<>();

    @GuardedBy("this")
    private @Nullable Task head;

    @GuardedBy("this")
    private @Nullable Task tail;

    /** The queued tasks, less the workers that are about to take one. */
    @GuardedBy("this")
    private int unclaimed;

    @GuardedBy("this")
    private int workers;

    @GuardedBy("this")
    private int starting;

    @GuardedBy("this")
    private boolean closed;

    /** Starts two threads. What a task throws goes to the uncaught exception handler of its thread. */
    public ElasticExecutor(ThreadFactory threads) {
        Heap.preload();
        this.threads = threads;
        starter = threads.newThread(this::startWorkers);
        try {
            startWorker();
            starter.start();
        } catch (Error e) {
            close();
            throw e;
        }
    }

    /** Wraps a task so that submitting it allocates nothing. It must not be submitted again before it has started. */
    public static Runnable preallocate(Runnable task) {
        return new Task(task);
    }

    @Override
    public void execute(Runnable action) {
        Task task = action instanceof Task preallocated ? preallocated : new Task(action);
        Thread next;
        synchronized (this) {
            if (tail == null) {
                head = task;
            } else {
                tail.next = task;
            }
            tail = task;
            if (idle.isEmpty()) {
                unclaimed++;
                next = closed ? null : starter;
            } else {
                Worker worker = idle.remove(idle.size() - 1);
                worker.isIdle = false;
                next = worker.thread;
            }
        }
        if (next != null) {
            LockSupport.unpark(next);
            return;
        }
        try {
            startWorker();
        } catch (OutOfMemoryError e) {
            synchronized (this) {
                if (workers == 0 && head != null) {
                    throw e;
                }
            }
        }
    }

    private void startWorkers() {
        while (true) {
            boolean needed;
            synchronized (this) {
                needed = unclaimed > 0;
                if (closed && !needed) {
                    return;
                }
            }
            Thread.interrupted();
            if (!needed) {
                LockSupport.park(this);
                continue;
            }
            try {
                startWorker();
            } catch (OutOfMemoryError e) {
                long deadline = System.nanoTime() + START_RETRY_NANOS;
                while (deadline - System.nanoTime() > 0 && !Thread.interrupted()) {
                    LockSupport.parkNanos(deadline - System.nanoTime());
                }
            }
        }
    }

    /** A worker is counted in {@link #workers} only once it runs, so that a failed start never replaces the last one. */
    private void startWorker() {
        Worker worker = new Worker();
        synchronized (this) {
            idle.ensureCapacity(workers + starting + 1);
            starting++;
            unclaimed--;
        }
        try {
            worker.thread.start();
        } catch (Error e) {
            synchronized (this) {
                starting--;
                unclaimed++;
            }
            throw e;
        }
    }

    /** Lets the threads exit once they are idle. Does not wait. Later tasks still run, on new threads. */
    @Override
    public synchronized void close() {
        closed = true;
        LockSupport.unpark(starter);
        for (int i = 0; i < idle.size(); i++) {
            LockSupport.unpark(idle.get(i).thread);
        }
    }

    /** A task that is its own queue node. */
    private static final class Task implements Runnable {
        private final Runnable action;
        private @Nullable Task next;

        Task(Runnable action) {
            this.action = action;
        }

        @Override
        public void run() {
            action.run();
        }
    }

    private final class Worker implements Runnable {
        private final Thread thread = threads.newThread(this);
        private boolean isIdle;

        @Override
        public void run() {
            synchronized (ElasticExecutor.this) {
                starting--;
                workers++;
            }
            boolean claimed = true;
            while (runNext(claimed)) {
                claimed = false;
            }
        }

        private boolean runNext(boolean claimed) {
            Task task = take(claimed);
            if (task == null) {
                return false;
            }
            try {
                task.run();
            } catch (Throwable e) {
                try {
                    thread.getUncaughtExceptionHandler().uncaughtException(thread, e);
                } catch (Throwable ignored) {
                    // The JVM also ignores what a handler throws. The worker must survive, as it may be the last.
                }
            }
            return true;
        }

        /**
         * Waits for a task, or returns null if this worker is no longer needed.
         *
         * @param claimed whether this worker has already been subtracted from {@link #unclaimed}
         */
        private @Nullable Task take(boolean claimed) {
            long deadline = System.nanoTime() + KEEP_ALIVE_NANOS;
            for (boolean counted = claimed; ; counted = true) {
                Thread.interrupted();
                long remainingNanos = deadline - System.nanoTime();
                synchronized (ElasticExecutor.this) {
                    if (!isIdle) {
                        unclaimed += counted ? 1 : 0;
                        Task task = head;
                        if (task != null) {
                            head = task.next;
                            tail = head == null ? null : tail;
                            task.next = null;
                            unclaimed--;
                            return task;
                        }
                        isIdle = true;
                        idle.add(this);
                    }
                    if (closed || (remainingNanos <= 0 && workers > 1)) {
                        idle.remove(this);
                        workers--;
                        return null;
                    }
                }
                LockSupport.parkNanos(remainingNanos > 0 ? remainingNanos : KEEP_ALIVE_NANOS);
            }
        }
    }
}
