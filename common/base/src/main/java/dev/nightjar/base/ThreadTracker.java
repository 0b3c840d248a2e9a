/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates daemon threads and waits for them to exit. A terminated executor is not enough for an embedded server,
 * because its threads are still alive for a moment. The threads report to the {@link Supervisor} of the thread that
 * creates the tracker. Thread-safe.
 */
public final class ThreadTracker {
    private static final Logger LOG = LoggerFactory.getLogger(ThreadTracker.class);

    /** Only a thread that is stuck in a system call, such as a name lookup, takes this long. */
    private static final Duration JOIN_TIMEOUT = Duration.ofSeconds(10);

    private static final long JOIN_POLL_MILLIS = 100;

    private final Supervisor supervisor = Supervisor.current();

    @GuardedBy("this")
    private final List<Thread> threads = new ArrayList<>();

    public Supervisor supervisor() {
        return supervisor;
    }

    /** Returns a factory of threads named {@code prefix-1}, {@code prefix-2} and so on. */
    public ThreadFactory factory(String prefix) {
        AtomicInteger number = new AtomicInteger();
        return task -> newThread(prefix + "-" + number.incrementAndGet(), task);
    }

    /** Runs a task on a new thread. */
    public void start(String name, Runnable task) {
        try {
            newThread(name, task).start();
        } catch (Error e) {
            supervisor.fail(e);
            throw e;
        }
    }

    private synchronized Thread newThread(String name, Runnable task) {
        threads.removeIf(thread -> thread.getState() == Thread.State.TERMINATED);
        Thread thread = new Thread(task, name) {
            @Override
            @SuppressWarnings("UnsynchronizedOverridesSynchronized") // super.start() takes the lock
            public void start() {
                try {
                    super.start();
                } catch (Error e) {
                    forget(this);
                    throw e;
                }
            }
        };
        thread.setDaemon(true);
        thread.setUncaughtExceptionHandler(supervisor);
        threads.add(thread);
        return thread;
    }

    /** A thread that could not be started never terminates. */
    private synchronized void forget(Thread thread) {
        threads.remove(thread);
    }

    /**
     * Waits until all threads but the current one have exited, including those started meanwhile. Uninterruptible. After
     * an error, it interrupts threads that do not exit, because they may be waiting for work that was lost.
     */
    public void join() {
        boolean interrupted = false;
        for (Thread thread = nextAlive(); thread != null; thread = nextAlive()) {
            try {
                for (long waited = 0;
                        thread.isAlive() && waited < JOIN_TIMEOUT.toMillis();
                        waited += JOIN_POLL_MILLIS) {
                    if (waited > 0 && supervisor.hasError()) {
                        interruptOthers();
                    }
                    thread.join(JOIN_POLL_MILLIS); // join(Duration) throws for a thread that is just starting
                }
                if (thread.isAlive()) {
                    LOG.warn("a thread did not stop in time: {}", thread.getName());
                    break;
                }
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private void interruptOthers() {
        List<Thread> all;
        synchronized (this) {
            all = List.copyOf(threads);
        }
        for (Thread thread : all) {
            if (thread != Thread.currentThread()) {
                thread.interrupt();
            }
        }
    }

    private synchronized @Nullable Thread nextAlive() {
        for (Thread thread : threads) {
            if (thread.isAlive() && thread != Thread.currentThread()) {
                return thread;
            }
        }
        return null;
    }

    /** Waits for one thread to exit, without a timeout. Preserves the interrupt status. */
    public static void joinUninterruptibly(Thread thread) {
        boolean interrupted = false;
        while (thread.isAlive()) {
            try {
                thread.join();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
