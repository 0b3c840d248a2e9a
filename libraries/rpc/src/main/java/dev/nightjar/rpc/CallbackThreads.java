/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.rpc;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.nightjar.common.ElasticExecutor;
import io.grpc.Status;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs the callbacks and timers of a store. The pool grows when all threads are busy, so a callback that blocks delays
 * no other one. It uses platform threads, because the JDK's scheduler for virtual threads would outlive the store.
 * Thread-safe.
 */
public final class CallbackThreads implements Executor {

    private static final long CLOSE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final Set<Thread> threads = ConcurrentHashMap.newKeySet();
    private final @Nullable ClassLoader hostLoader = Thread.currentThread().getContextClassLoader();
    private final AtomicInteger nextNumber = new AtomicInteger();
    private final CountDownLatch closed = new CountDownLatch(1);
    private final ElasticExecutor pool = new ElasticExecutor(this::newThread);
    private final ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(1, this::newThread);
    private final ListenerScheduler listeners = new ListenerScheduler(this);
    private final Status closedStatus;

    /** @param closedStatus the error of calls and streams once the store is closed */
    public CallbackThreads(Status closedStatus) {
        this.closedStatus = closedStatus;
        timer.setRemoveOnCancelPolicy(true);
    }

    private Thread newThread(Runnable worker) {
        threads.removeIf(thread -> thread.getState() == Thread.State.TERMINATED);
        Thread thread = new Thread(worker, "nightjar-callback-" + nextNumber.getAndIncrement()) {
            @Override
            public synchronized void start() {
                try {
                    super.start();
                } catch (Error e) {
                    threads.remove(this); // it will never terminate
                    throw e;
                }
            }
        };
        thread.setDaemon(true);
        thread.setContextClassLoader(hostLoader);
        threads.add(thread);
        return thread;
    }

    @Override
    public void execute(Runnable task) {
        pool.execute(task);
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
            return timer.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            task.run();
            return CompletableFuture.completedFuture(null);
        }
    }

    /** Runs a short task that does not block periodically, until it is cancelled or the store is closed. */
    public Future<?> repeat(Runnable task, long periodNanos) {
        try {
            return timer.scheduleWithFixedDelay(task, periodNanos, periodNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.completedFuture(null);
        }
    }

    /** Makes requests and streams fail instead of retrying. A delayed retry still runs, and fails its request. */
    public void markClosed() {
        timer.shutdown();
        closed.countDown();
    }

    public boolean isClosed() {
        return timer.isShutdown();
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
        return closed.await(timeoutMillis, TimeUnit.MILLISECONDS);
    }

    /**
     * Stops the threads: waits for running callbacks, interrupts them after a timeout, and waits again. Does not wait
     * if called from a callback. Tasks submitted later still run, so that a late subscriber receives its error.
     */
    public void close() {
        markClosed();
        pool.close();
        if (!threads.contains(Thread.currentThread()) && !join()) {
            threads.forEach(Thread::interrupt);
            boolean unused = join();
        }
    }

    private boolean join() {
        long deadline = System.nanoTime() + CLOSE_TIMEOUT_NANOS;
        boolean interrupted = Thread.interrupted();
        try {
            // A task may start another thread, as a failing cache does for its listeners.
            while (isAnyAlive() && deadline - System.nanoTime() > 0) {
                for (Thread thread : List.copyOf(threads)) {
                    TimeUnit.NANOSECONDS.timedJoin(thread, deadline - System.nanoTime());
                }
            }
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        return !isAnyAlive();
    }

    private boolean isAnyAlive() {
        return threads.stream().anyMatch(Thread::isAlive);
    }
}
