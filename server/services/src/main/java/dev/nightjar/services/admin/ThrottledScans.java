/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import com.google.protobuf.MessageLite;
import dev.nightjar.base.Throttle;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.services.CallSemaphore;
import dev.nightjar.services.CallTasks;
import dev.nightjar.services.Request;
import dev.nightjar.services.ResponseSize;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.state.ApiError;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * Runs calls that scan the index. A scan runs in short slices on the reader threads. Between them, its event loop waits
 * for the {@link Throttle} and checks that the call is still open. Thread-safe.
 */
final class ThrottledScans {
    /** Bounds memory and CPU time, as each scan has its own result and throttle. */
    static final int MAX_CONCURRENT_SCANS = 2;

    /** Bounds how long a scan keeps other reads from a reader thread. */
    private static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** While clients write, a scan takes a fifth of one thread's time. */
    private static final int THROTTLE_DELAY_FACTOR = 4;

    private final StoreReader store;
    private final Executor readers;
    private final Duration maxThrottleDelay;
    private final CallSemaphore scans = new CallSemaphore(MAX_CONCURRENT_SCANS);

    ThrottledScans(StoreReader store, Executor readers, Duration maxThrottleDelay) {
        this.store = store;
        this.readers = readers;
        this.maxThrottleDelay = maxThrottleDelay;
    }

    /** Calls {@code step} until it returns false, and then sends the response. Called on the call's event loop. */
    void run(UnaryCall call, long maxResponseBytes, BooleanSupplier step, Supplier<MessageLite> response) {
        Job job = new Job(call, step, response);
        call.submit(Request.of(() -> scans.acquire(call.raw(), () -> call.runStep(job::submitSlice)))
                .response(ResponseSize.queued(maxResponseBytes)));
    }

    /** One call. It passes between its event loop and the reader threads, and is used by one of them at a time. */
    private final class Job {
        private final UnaryCall call;
        private final BooleanSupplier step;
        private final Supplier<MessageLite> result;
        private final Throttle throttle = new Throttle(THROTTLE_DELAY_FACTOR, maxThrottleDelay);

        Job(UnaryCall call, BooleanSupplier step, Supplier<MessageLite> result) {
            this.call = call;
            this.step = step;
            this.result = result;
        }

        void submitSlice() {
            if (call.isClosed()
                    || !CallTasks.tryOffload(call.raw(), readers, this::runSlice, this::afterSlice, this::onFailure)) {
                scans.release();
                call.fail(ApiError.STOPPED);
            }
        }

        private void onFailure(Throwable cause) {
            scans.release();
            call.failInternal(cause);
        }

        /** Runs on a reader thread, and returns the response after the last slice. */
        private Optional<MessageLite> runSlice() {
            long startNanos = System.nanoTime();
            while (step.getAsBoolean()) {
                long nowNanos = System.nanoTime();
                if (nowNanos - startNanos >= SLICE_NANOS) {
                    throttle.record(nowNanos - startNanos, store.publishedRevision(), nowNanos);
                    return Optional.empty();
                }
            }
            return Optional.of(result.get());
        }

        private void afterSlice(Optional<MessageLite> response) {
            if (response.isPresent()) {
                scans.release();
                call.runStep(() -> call.respond(response.get()));
                return;
            }
            long delayNanos = throttle.remainingNanos(System.nanoTime());
            // A scheduled future would swallow the task's exception; execute() logs it.
            var _ = call.eventLoop()
                    .schedule(() -> call.eventLoop().execute(this::submitSlice), delayNanos, TimeUnit.NANOSECONDS);
        }
    }
}
