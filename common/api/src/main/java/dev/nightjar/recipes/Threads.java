/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts the recipes' threads. Each ends when it is idle, so nothing outlives the recipes. */
final class Threads {
    private static final Logger LOG = LoggerFactory.getLogger(Threads.class);
    private static final int MAX_POOL_THREADS = 64;
    private static final int MAX_REUSED_THREADS = 16;
    private static final long KEEP_ALIVE_MILLIS = 200;
    private static final long HEAP_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** Bounded, because the waiting thread may itself be what holds the memory. */
    private static final long MAX_HEAP_WAIT_NANOS = TimeUnit.MINUTES.toNanos(1);

    /**
     * Only the message of an {@link OutOfMemoryError} distinguishes a full heap from a lack of native threads. The
     * strings are created in advance, because that is not possible once the heap is full.
     */
    private static final String[] HEAP_MESSAGES = {"Java heap space", "GC overhead"};

    private static final ScheduledThreadPoolExecutor TIMER =
            new ScheduledThreadPoolExecutor(1, task -> create("timer", task));

    static {
        TIMER.setKeepAliveTime(KEEP_ALIVE_MILLIS, TimeUnit.MILLISECONDS);
        TIMER.allowCoreThreadTimeOut(true);
    }

    private Threads() {}

    static Thread create(String role, Runnable task) {
        Thread thread = new Thread(task, "nightjar-" + role);
        thread.setDaemon(true);
        thread.setUncaughtExceptionHandler((failed, error) -> LOG.error("{} failed", failed.getName(), error));
        return thread;
    }

    /** Returns a factory for threads that run the application's code, with the class loader of the calling thread. */
    static ThreadFactory forApplication(String role) {
        ClassLoader loader = Thread.currentThread().getContextClassLoader();
        return task -> {
            Thread thread = create(role, task);
            thread.setContextClassLoader(loader);
            return thread;
        };
    }

    /** Wraps an application's listener, so that it may block or throw. */
    static Runnable detached(Runnable listener) {
        Objects.requireNonNull(listener, "listener");
        ThreadFactory threads = forApplication("listener");
        return () -> threads.newThread(listener).start();
    }

    /**
     * Returns a pool for blocking requests, which needs no shutdown. A pool with a queue prefers a new thread to an idle
     * one, so it only takes what a few reused threads cannot.
     */
    static Executor newPool(String role) {
        ThreadFactory factory = task -> create(role, task);
        var overflow = new ThreadPoolExecutor(
                MAX_POOL_THREADS, MAX_POOL_THREADS, 1, TimeUnit.MILLISECONDS, new LinkedBlockingQueue<>(), factory);
        overflow.allowCoreThreadTimeOut(true);
        return new ThreadPoolExecutor(
                0,
                MAX_REUSED_THREADS,
                KEEP_ALIVE_MILLIS,
                TimeUnit.MILLISECONDS,
                new SynchronousQueue<>(),
                factory,
                (task, full) -> overflow.execute(task));
    }

    /**
     * Runs an idempotent hand-off, and repeats it while the heap is full. A lost hand-off would leave a lock key in place,
     * or end a candidacy, for as long as the process runs. The action must exist already, because creating it allocates.
     */
    static <T extends @Nullable Object> void handOff(Consumer<T> action, T argument) {
        for (long start = SystemScheduler.INSTANCE.nanoTime(); ; LockSupport.parkNanos(HEAP_RETRY_NANOS)) {
            try {
                action.accept(argument);
                return;
            } catch (OutOfMemoryError e) {
                if (!isHeapFull(e) || SystemScheduler.INSTANCE.nanoTime() - start > MAX_HEAP_WAIT_NANOS) {
                    throw e;
                }
            }
        }
    }

    private static boolean isHeapFull(OutOfMemoryError error) {
        String message = error.getMessage();
        return message != null && (message.startsWith(HEAP_MESSAGES[0]) || message.startsWith(HEAP_MESSAGES[1]));
    }

    /** Runs a task that does not block, on the timer that all recipes share. */
    static void schedule(Runnable task, long delayNanos) {
        var unused = TIMER.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
    }
}
