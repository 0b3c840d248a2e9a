/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.transport;

import java.util.LinkedHashMap;

/**
 * Makes the large responses of one HTTP/2 connection take turns. Otherwise a client with thousands of pipelined requests
 * would occupy all reader threads, and read each response so slowly that it seemed stalled. Not thread-safe; confined to the
 * event loop.
 *
 * <pre>
 * acquire(16 MB) --&gt; reserved: 16 MB estimated --send--&gt; queued: 30 MB actual --written to socket--&gt; free
 * </pre>
 */
public final class ResponseLimiter {
    /** A call that acquires capacity. */
    public interface Caller {
        /** Called before the call's task runs. The call must {@link #release} the bytes later. */
        void onReserved(long bytes);

        /** Runs the call's task after it has waited, and handles its exceptions. */
        void resume(Runnable task);
    }

    private record Response(long expectedBytes, Runnable task) {}

    private final Connection connection;
    private final LinkedHashMap<Caller, Response> waiters = new LinkedHashMap<>();
    private long queuedBytes;
    private long reservedBytes;
    private boolean resumeScheduled;

    public ResponseLimiter(Connection connection) {
        this.connection = connection;
    }

    public long queuedBytes() {
        return queuedBytes;
    }

    /** Runs a task that produces a response, either immediately or in FIFO order once there is capacity. */
    public void acquire(Caller caller, long expectedBytes, Runnable task) {
        var response = new Response(expectedBytes, task);
        if (waiters.isEmpty() && fits(expectedBytes)) {
            reserveAndRun(caller, response);
        } else {
            waiters.put(caller, response);
        }
    }

    /** Releases reserved capacity when the response is queued or its call has ended. */
    public void release(long bytes) {
        reservedBytes -= bytes;
        scheduleResume();
    }

    /** Removes a call from the wait queue, if present. */
    public void cancel(Caller caller) {
        if (!waiters.isEmpty() && waiters.remove(caller) != null) {
            scheduleResume(); // the next one may be smaller
        }
    }

    /** Records bytes that were passed to the flow controller. */
    public void onQueued(int bytes) {
        queuedBytes += bytes;
    }

    /** Records that queued bytes were written to the socket or discarded. */
    public void onSent(int bytes) {
        queuedBytes -= bytes;
        scheduleResume();
    }

    /** A response of any size fits if nothing else is reserved and little is queued; otherwise it would starve. */
    private boolean fits(long expectedBytes) {
        long maxBytes = connection.config().tuning().maxLargeResponseBytes();
        return queuedBytes + reservedBytes + expectedBytes <= maxBytes
                || (reservedBytes == 0 && queuedBytes <= maxBytes / 2);
    }

    private void reserveAndRun(Caller caller, Response response) {
        reservedBytes += response.expectedBytes();
        caller.onReserved(response.expectedBytes());
        response.task().run();
    }

    /** Waiters resume in a separate task, because capacity is freed from within writes. */
    private void scheduleResume() {
        if (!resumeScheduled && !waiters.isEmpty()) {
            resumeScheduled = true;
            connection.executeAfterPoll(this::resumeWaiters);
        }
    }

    private void resumeWaiters() {
        resumeScheduled = false;
        while (!waiters.isEmpty() && fits(waiters.firstEntry().getValue().expectedBytes())) {
            var next = waiters.pollFirstEntry();
            next.getKey().resume(() -> reserveAndRun(next.getKey(), next.getValue()));
        }
    }
}
