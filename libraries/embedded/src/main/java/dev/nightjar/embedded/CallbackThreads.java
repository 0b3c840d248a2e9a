/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.common.ElasticExecutor;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Runs user callbacks. The pool grows when all threads are busy, so a callback that blocks delays no other one. It uses
 * platform threads, because the JDK's scheduler for virtual threads would outlive the server. Thread-safe.
 */
final class CallbackThreads implements Executor {

    private static final long CLOSE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final Set<Thread> threads = ConcurrentHashMap.newKeySet();
    private final @Nullable ClassLoader hostLoader = Thread.currentThread().getContextClassLoader();
    private final AtomicInteger nextNumber = new AtomicInteger();
    private final CountDownLatch closed = new CountDownLatch(1);
    private final ElasticExecutor pool = new ElasticExecutor(this::newThread);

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

    /** Waits for at most a timeout, and returns whether {@link #close} has been called. */
    boolean awaitClose(long timeoutMillis) throws InterruptedException {
        return closed.await(timeoutMillis, TimeUnit.MILLISECONDS);
    }

    /**
     * Stops the threads: waits for running callbacks, interrupts them after a timeout, and waits again. Does not wait
     * if called from a callback. Tasks submitted later still run, so that a late subscriber receives its error.
     */
    void close() {
        pool.close();
        closed.countDown();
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
