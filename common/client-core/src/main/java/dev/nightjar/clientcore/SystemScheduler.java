/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import dev.nightjar.base.ElasticExecutor;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Real time and real threads. The pool grows when all threads are busy. It uses platform threads, because the JDK's
 * scheduler for virtual threads would outlive the store. Thread-safe.
 */
final class SystemScheduler implements Scheduler {
    private static final long CLOSE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final Set<Thread> threads = ConcurrentHashMap.newKeySet();
    private final @Nullable ClassLoader hostLoader = Thread.currentThread().getContextClassLoader();
    private final AtomicInteger nextNumber = new AtomicInteger();
    private final ElasticExecutor pool = new ElasticExecutor(this::newThread);
    private final ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(1, this::newThread);

    SystemScheduler() {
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
    public long nanoTime() {
        return System.nanoTime();
    }

    @Override
    public Random random() {
        return ThreadLocalRandom.current();
    }

    @Override
    public void execute(Runnable task) {
        pool.execute(task);
    }

    @Override
    public Future<?> schedule(Runnable task, long delayNanos) {
        return timer.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public Future<?> repeat(Runnable task, long periodNanos) {
        return timer.scheduleWithFixedDelay(task, periodNanos, periodNanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public boolean await(CountDownLatch latch, long timeoutNanos) throws InterruptedException {
        return latch.await(timeoutNanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public <T> T get(Future<T> future, long timeoutNanos)
            throws InterruptedException, ExecutionException, TimeoutException {
        return future.get(timeoutNanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public <T> @Nullable T poll(BlockingQueue<T> queue, long timeoutNanos) throws InterruptedException {
        return queue.poll(timeoutNanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public void shutdownTimer() {
        timer.shutdown();
    }

    @Override
    public void close() {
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
