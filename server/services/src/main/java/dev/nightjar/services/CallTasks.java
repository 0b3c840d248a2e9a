/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.base.Supervisor;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.RequestReservation;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Schedules the work of a call outside its event loop callbacks. */
public final class CallTasks {

    /** Negligible for a client that is waiting for megabytes. */
    private static final long RETRY_DELAY_MILLIS = 20;

    private CallTasks() {}

    /**
     * Runs {@code work} on an executor, and passes its result or its exception to the call's event loop. The call's
     * memory stays charged meanwhile, even if it is cancelled.
     *
     * @return false if the executor has rejected the work
     */
    public static <T extends @Nullable Object> boolean tryOffload(
            RawCall call, Executor executor, Supplier<T> work, Consumer<T> onResult, Consumer<Throwable> onFailure) {
        RequestReservation request = call.memory().request();
        request.addTasks(1);
        Executor eventLoop = task -> call.eventLoop().execute(() -> {
            request.addTasks(-1);
            task.run();
        });
        try {
            executor.execute(() -> {
                T result;
                try {
                    result = work.get();
                } catch (RuntimeException | Error e) {
                    Supervisor.reportIfFatal(e);
                    eventLoop.execute(() -> onFailure.accept(e));
                    return;
                }
                eventLoop.execute(() -> onResult.accept(result));
            });
            return true;
        } catch (RejectedExecutionException e) {
            request.addTasks(-1);
            return false;
        }
    }

    /** Keeps a call's memory charged until a callback runs on its event loop. */
    static <T extends @Nullable Object> Consumer<T> charged(RawCall call, Consumer<T> callback) {
        RequestReservation request = call.memory().request();
        request.addTasks(1);
        return value -> {
            request.addTasks(-1);
            callback.accept(value);
        };
    }

    static void releaseMessage(RawCall call) {
        var _ = call.memory().request().tryRetain(0); // shrinking cannot fail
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
