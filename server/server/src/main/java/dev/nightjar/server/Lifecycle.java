/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.base.Supervisor;
import dev.nightjar.base.ThreadTracker;
import dev.nightjar.consensus.jraft.JraftConsensus;
import dev.nightjar.wire.EventLoops;
import io.netty.util.internal.PlatformDependent;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Runs startup and shutdown on temporary threads while the caller waits. An interrupt of the caller therefore cannot
 * cut a shutdown short, and libraries leave no thread-locals on the caller that would pin the class loader.
 */
final class Lifecycle {
    private static final AtomicBoolean PRELOADED = new AtomicBoolean();
    /** The threads that load libraries in the background. {@link #start} waits for them, even if it fails. */
    static final ThreadTracker PRELOADER = new ThreadTracker();

    private Lifecycle() {}

    /** Loads Netty and JRaft in the background, once per class loader. Class loading dominates the first startup. */
    static void preload() {
        if (PRELOADED.compareAndSet(false, true)) {
            PRELOADER.start("nightjar-preload", () -> {
                useOwnClassLoader();
                EventLoops.preload();
                if (PlatformDependent.isJfrEnabled()) {
                    NettyJfrListener.remove();
                }
                JraftConsensus.preload();
            });
        }
    }

    /**
     * JRaft loads services through the context class loader, and the caller's may not include Nightjar (Spring Boot).
     */
    private static void useOwnClassLoader() {
        Thread.currentThread().setContextClassLoader(Lifecycle.class.getClassLoader());
    }

    @FunctionalInterface
    interface Starter {
        NightjarServer start() throws StartupException;
    }

    /** Runs the starter, interrupting it on timeout or if the caller is interrupted. Preserves the interrupt status. */
    static NightjarServer start(Starter starter, long timeoutNanos) throws StartupException {
        if (Thread.currentThread().isInterrupted()) {
            throw new StartupException("interrupted before startup");
        }
        preload();
        Supervisor supervisor = Supervisor.start();
        boolean started = false;
        try {
            NightjarServer server = start(starter, timeoutNanos, supervisor);
            started = true;
            return server;
        } finally {
            if (!started) {
                supervisor.close();
            }
        }
    }

    private static NightjarServer start(Starter starter, long timeoutNanos, Supervisor supervisor)
            throws StartupException {
        CompletableFuture<NightjarServer> result = new CompletableFuture<>();
        Thread thread = Thread.ofPlatform()
                .daemon()
                .name("nightjar-start")
                .uncaughtExceptionHandler(supervisor)
                .start(() -> {
                    useOwnClassLoader();
                    try {
                        result.complete(starter.start());
                    } catch (StartupException | RuntimeException | Error e) {
                        result.completeExceptionally(e);
                    }
                });
        supervisor.onFailure(_ -> {
            if (supervisor.hasError()) {
                thread.interrupt(); // it may be waiting for a thread that has died
            }
        });
        boolean abandoned = !awaitExit(thread, timeoutNanos);
        if (abandoned) {
            thread.interrupt();
        }
        ThreadTracker.joinUninterruptibly(thread);
        PRELOADER.join();
        if (supervisor.hasError() && result.state() != Future.State.SUCCESS) {
            Throwable cause = Objects.requireNonNull(supervisor.failure());
            throw new StartupException("failed during startup: " + cause, cause);
        }
        if (result.isCompletedExceptionally()) {
            // Checked first, so that an interrupted file operation is not reported as a disk error.
            if (Thread.currentThread().isInterrupted()) {
                throw new StartupException("interrupted while starting", result.exceptionNow());
            }
            if (abandoned) {
                throw new StartupException(
                        "not ready after " + TimeUnit.NANOSECONDS.toMillis(timeoutNanos)
                                + " ms; a quorum of members must be running and reachable at their peer URLs",
                        result.exceptionNow());
            }
            if (result.exceptionNow() instanceof StartupException failure) {
                throw failure;
            }
        }
        return get(result);
    }

    /** Runs all steps and waits for them uninterruptibly. Preserves the interrupt status. */
    static void stop(Supervisor supervisor, Runnable... steps) {
        FutureTask<Boolean> task = new FutureTask<>(() -> supervisor.supervise(() -> Supervisor.runAll(steps)), true);
        try {
            ThreadTracker.joinUninterruptibly(
                    Thread.ofPlatform().daemon().name("nightjar-stop").start(task));
        } catch (OutOfMemoryError e) { // no thread could be started
            boolean interrupted = Thread.interrupted();
            task.run();
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
        var _ = get(task);
    }

    /** Returns false on timeout or interrupt. Preserves the interrupt status. */
    private static boolean awaitExit(Thread thread, long timeoutNanos) {
        try {
            return thread.join(Duration.ofNanos(timeoutNanos));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private static <T> T get(Future<T> result) {
        if (result.state() == Future.State.SUCCESS) {
            return result.resultNow();
        }
        switch (result.exceptionNow()) {
            case RuntimeException failure -> throw failure;
            case Error failure -> throw failure;
            case Throwable failure -> throw new CompletionException(failure);
        }
    }
}
