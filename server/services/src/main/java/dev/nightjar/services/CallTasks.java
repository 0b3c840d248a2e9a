/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.RequestReservation;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Schedules the work of a call outside its event loop callbacks. */
public final class CallTasks {

    /** Negligible for a client that is waiting for megabytes. */
    private static final long RETRY_DELAY_MILLIS = 20;

    private CallTasks() {}

    /**
     * Runs {@code work} on an executor, and then the continuation that it returns on the call's event loop.
     *
     * <p>The call stays charged meanwhile, even if it is cancelled.
     *
     * @return false if the executor has been shut down
     */
    public static boolean tryOffload(RawCall call, Executor executor, Supplier<Runnable> work) {
        RequestReservation request = call.memory().request();
        try {
            executor.execute(() -> {
                Runnable continuation = work.get();
                call.eventLoop().execute(() -> {
                    request.addTasks(-1);
                    continuation.run();
                });
            });
            request.addTasks(1);
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }

    /** Keeps a call charged until a task has run on any thread. Called on the event loop. */
    static Runnable charged(RawCall call, Runnable task) {
        RequestReservation request = call.memory().request();
        request.addTasks(1);
        return () -> {
            call.eventLoop().execute(() -> request.addTasks(-1));
            task.run();
        };
    }

    /**
     * Runs a task on the call's event loop after a short delay. Used to poll for resources whose
     * availability is not signaled, such as reader threads. Thread-safe.
     */
    public static void retryLater(RawCall call, Runnable task) {
        // A scheduled future would swallow the task's exception; execute() logs it.
        var _ = call.eventLoop()
                .schedule(() -> call.eventLoop().execute(task), RETRY_DELAY_MILLIS, TimeUnit.MILLISECONDS);
    }
}
