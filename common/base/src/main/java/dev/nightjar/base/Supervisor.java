/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the failure of one server, and runs its failure handlers on a thread that was started in advance.
 * Thread-safe.
 *
 * <p>An {@link Error} can end a task between any two statements, so that a flag stays set or a hand-off is lost. No
 * such state is repaired: the server stops, and a restart recovers from the Raft log. Reporting needs neither heap nor
 * a new thread.
 *
 * <p>A supervisor is the uncaught exception handler of its server's threads. Libraries' callbacks find it that way, and
 * thread factories take it from the thread that constructs them.
 */
public final class Supervisor implements Thread.UncaughtExceptionHandler, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Supervisor.class);

    private static final long POLL_MILLIS = 100;

    /** After an error, {@link #await} waits one more second for work that may have been lost. */
    private static final int MAX_POLLS_AFTER_ERROR = 10;

    /** Causes can form a cycle. */
    private static final int MAX_CAUSES = 8;

    /** Only an application's callback keeps the thread for this long. */
    private static final long JOIN_TIMEOUT_MILLIS = 2000;

    private static final Consumer<Runnable> RUN = Runnable::run;

    static {
        // The first use of a class allocates, so it must not be left to the first failure.
        Heap.preload();
        reportIfError(new Exception());
        var unused = ofCurrentThread();
    }

    private final Thread thread = new Thread(this::runHandlers, "nightjar-supervisor");

    @GuardedBy("this")
    private final List<Consumer<Throwable>> handlers = new ArrayList<>();

    @GuardedBy("this")
    private boolean closed;

    private volatile @Nullable Throwable failure;
    private volatile boolean hasError;

    private Supervisor() {}

    /** Starts a supervisor, which must be closed. */
    public static Supervisor start() {
        Supervisor supervisor = new Supervisor();
        supervisor.thread.setDaemon(true);
        supervisor.thread.start();
        return supervisor;
    }

    /** Returns the supervisor of this thread. Outside a server, returns a new one that only records failures. */
    public static Supervisor current() {
        Supervisor supervisor = ofCurrentThread();
        return supervisor == null ? new Supervisor() : supervisor;
    }

    private static @Nullable Supervisor ofCurrentThread() {
        return Thread.currentThread().getUncaughtExceptionHandler() instanceof Supervisor found ? found : null;
    }

    /** Fails this thread's server if an {@link Error} has ended work that nobody will finish or fail. */
    public static void reportIfError(@Nullable Throwable thrown) {
        Throwable cause = thrown instanceof CompletionException ? thrown.getCause() : thrown;
        if (cause instanceof Error) {
            report(cause);
        } else {
            reportIfFatal(cause);
        }
    }

    /**
     * For code that fails only one call or connection. Also fails this thread's server after a full heap, which may
     * have left shared state inconsistent, and after a failed class initializer, which is permanent. Errors that a
     * client can provoke, such as a lack of direct memory, are not fatal.
     */
    public static void reportIfFatal(@Nullable Throwable thrown) {

        Throwable cause = thrown;
        for (int i = 0; cause != null && i < MAX_CAUSES; i++, cause = cause.getCause()) {
            if (Heap.isExhausted(cause) || cause instanceof ExceptionInInitializerError) {
                report(cause);
                return;
            }
        }
    }

    private static void report(Throwable cause) {
        Supervisor supervisor = ofCurrentThread();
        if (supervisor != null) {
            supervisor.fail(cause);
        }
    }

    /** Reports an error in a stage whose result nobody reads. The stage must complete on one of the server's threads. */
    public static void observe(CompletionStage<?> stage) {
        var unused = stage.whenComplete((result, thrown) -> reportIfError(thrown));
    }

    /** Wraps a task for an executor that swallows errors. */
    public Runnable guard(Runnable task) {
        return () -> {
            try {
                task.run();
            } catch (Error e) {
                fail(e);
                throw e;
            }
        };
    }

    /** Like {@link #guard}, for a task with a result. */
    public <V> Callable<V> guardCall(Callable<V> task) {
        return () -> {
            try {
                return task.call();
            } catch (Error e) {
                fail(e);
                throw e;
            }
        };
    }

    /** Runs a task on this thread, which belongs to the server meanwhile. */
    public void supervise(Runnable task) {
        Thread current = Thread.currentThread();
        Thread.UncaughtExceptionHandler previous = current.getUncaughtExceptionHandler();
        current.setUncaughtExceptionHandler(this);
        try {
            task.run();
        } finally {
            current.setUncaughtExceptionHandler(previous);
        }
    }

    /** Other exceptions than errors end only pooled and temporary threads, and get the JVM's usual treatment. */
    @Override
    public void uncaughtException(Thread failed, Throwable thrown) {
        if (thrown instanceof Error) {
            fail(thrown);
        }
        if (!hasError || !thread.isAlive()) { // otherwise a handler logs the first cause
            failed.getThreadGroup().uncaughtException(failed, thrown);
        }
    }

    /** Records that the server cannot continue. The first cause wins. */
    public synchronized void fail(Throwable cause) {
        if (failure == null) {
            failure = cause;
            notifyAll();
        }
        if (cause instanceof Error) {
            hasError = true;
        }
    }

    /** Returns why the server cannot continue, or null. */
    public @Nullable Throwable failure() {
        return failure;
    }

    /** Returns whether any failure was an {@link Error}, after which the server's tasks cannot be relied on to finish. */
    public boolean hasError() {
        return hasError;
    }

    /** Adds a handler for a past or future failure. It may block, and is repeated if it runs out of heap. */
    public synchronized void onFailure(Consumer<Throwable> handler) {
        handlers.add(handler);
        notifyAll();
    }

    private void runHandlers() {
        Consumer<Throwable> handler = takeHandler();
        Throwable cause = failure;
        if (cause == null) {
            return;
        }
        var unused = Heap.awaitSpaceAfter(cause);
        Throwable thrown = null;
        for (; handler != null; handler = takeHandler()) {
            try {
                Heap.retry(handler, cause);
            } catch (RuntimeException | Error e) {
                thrown = e;
            }
        }
        if (thrown != null) { // logged last, because the logger may be what has failed
            LOG.error("failed to handle a fatal error", thrown);
        }
    }

    /** Waits for a failure and a handler. Returns null once closed. */
    private synchronized @Nullable Consumer<Throwable> takeHandler() {
        while (failure == null || handlers.isEmpty()) {
            if (closed) {
                return null;
            }
            try {
                wait();
            } catch (InterruptedException ignored) {
                // Only close() ends the supervision.
            }
        }
        return handlers.remove(0);
    }

    /**
     * Waits uninterruptibly for a part of a shutdown, but only briefly once there has been an error.
     *
     * @return whether it has succeeded
     */
    public boolean await(Future<?> work) {
        boolean interrupted = false;
        try {
            for (int polls = 0; polls < MAX_POLLS_AFTER_ERROR; ) {
                try {
                    work.get(POLL_MILLIS, TimeUnit.MILLISECONDS);
                    return true;
                } catch (TimeoutException e) {
                    polls += hasError ? 1 : 0;
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof Error error) {
                fail(error);
            }
            LOG.warn("a shutdown step failed", e.getCause());
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
        return false;
    }

    /**
     * Runs all steps of a shutdown, even if some fail, and then throws the first failure. A step that runs out of heap
     * is repeated.
     */
    public static void runAll(Runnable... steps) {
        Throwable first = null;
        for (Runnable step : steps) {
            try {
                Heap.retry(RUN, step);
            } catch (RuntimeException | Error e) {
                reportIfError(e);
                first = first == null ? e : first;
            }
        }
        if (first instanceof Error error) {
            throw error;
        } else if (first != null) {
            throw (RuntimeException) first;
        }
    }

    /** Lets the thread exit after the handlers that are due, and waits for it unless called by one. Idempotent. */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
            notifyAll();
        }
        boolean interrupted = Thread.interrupted();
        try {
            if (thread != Thread.currentThread()) {
                thread.join(JOIN_TIMEOUT_MILLIS);
            }
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
