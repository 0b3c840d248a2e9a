/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.transport;

import dev.nightjar.wire.ResponsePool;
import io.grpc.Status;
import java.util.LinkedHashMap;

/**
 * Bounds the direct memory held by the unread responses of one HTTP/2 connection. Not thread-safe; confined to the
 * event loop.
 *
 * <p>The {@link ResponsePool} limits the total and evicts stalled readers. This class applies backpressure earlier, so
 * that a client with thousands of pipelined requests neither occupies all reader threads nor gets evicted. Calls
 * acquire capacity before they produce a response, and wait in FIFO order if there is none:
 *
 * <pre>
 * acquire(16 MB) --&gt; reserved: 16 MB estimated --send--&gt; queued: 30 MB actual --written to socket--&gt; free
 * </pre>
 *
 * <p>Small responses wait only while the connection {@linkplain #isFull is full}. Large ones have a lower limit, so
 * that they cannot block the small ones.
 */
public final class ResponseLimiter {
    /** The status of a call that is rejected because its own connection has too many unread responses. */
    public static final Status CONNECTION_FULL =
            Status.RESOURCE_EXHAUSTED.withDescription("too many unread responses on this connection");

    /** A call that acquires capacity. */
    public interface Caller {
        /** Called before the call's task runs. The call must {@link #release} the bytes later. */
        void onReserved(long bytes);

        /** Runs the call's task after it has waited, and handles its exceptions. */
        void resume(Runnable task);
    }

    private record LargeResponse(long expectedBytes, Runnable task) {}

    private final Connection connection;
    private final Limits limits;
    private final Runnable onCapacity;
    private final LinkedHashMap<Caller, Runnable> smallWaiters = new LinkedHashMap<>();
    private final LinkedHashMap<Caller, LargeResponse> largeWaiters = new LinkedHashMap<>();
    private final Runnable resumeTask = this::resumeWaiters;
    private long queuedBytes;
    private long reservedBytes;
    private boolean resumeScheduled;

    /** @param onCapacity runs when {@link #isFull} may have become false */
    public ResponseLimiter(Connection connection, Runnable onCapacity) {
        this.connection = connection;
        this.limits = connection.config().tuning().responses();
        this.onCapacity = onCapacity;
    }

    public long queuedBytes() {
        return queuedBytes;
    }

    /** Returns whether so much is queued that new calls must wait. */
    public boolean isFull() {
        return queuedBytes > limits.maxQueuedBytes();
    }

    /**
     * Runs a task that produces a response, either immediately or once there is capacity.
     *
     * @param expectedBytes the capacity to reserve for a large response, or 0 for a small one
     * @return false if too many calls are waiting
     */
    public boolean acquire(Caller caller, long expectedBytes, Runnable task) {
        if (expectedBytes == 0) {
            if (smallWaiters.isEmpty() && !isFull()) {
                task.run();
                return true;
            }
            return smallWaiters.size() < limits.maxWaitingCalls() && smallWaiters.put(caller, task) == null;
        }
        var response = new LargeResponse(expectedBytes, task);
        if (largeWaiters.isEmpty() && fits(expectedBytes)) {
            reserveAndRun(caller, response);
            return true;
        }
        return largeWaiters.size() < limits.maxWaitingCalls() && largeWaiters.put(caller, response) == null;
    }

    /** Releases reserved capacity when the response is queued or its call has ended. */
    public void release(long bytes) {
        reservedBytes -= bytes;
        scheduleResume();
    }

    /** Removes a call from the wait queues, if present. */
    public void cancel(Caller caller) {
        if (!smallWaiters.isEmpty()) {
            smallWaiters.remove(caller);
        }
        if (!largeWaiters.isEmpty() && largeWaiters.remove(caller) != null) {
            scheduleResume(); // the next one may be smaller
        }
    }

    /** Records bytes that were passed to the flow controller. */
    public void onQueued(int bytes) {
        queuedBytes += bytes;
    }

    /** Records that queued bytes were written to the socket or discarded. */
    public void onSent(int bytes) {
        boolean wasFull = isFull();
        queuedBytes -= bytes;
        if (wasFull && !isFull()) {
            onCapacity.run();
        }
        scheduleResume();
    }

    /** A response of any size fits if nothing else is reserved and little is queued; otherwise it would starve. */
    private boolean fits(long expectedBytes) {
        return !isFull()
                && (queuedBytes + reservedBytes + expectedBytes <= limits.maxLargeBytes()
                        || (reservedBytes == 0 && queuedBytes <= limits.maxLargeBytes() / 2));
    }

    private void reserveAndRun(Caller caller, LargeResponse response) {
        reservedBytes += response.expectedBytes();
        caller.onReserved(response.expectedBytes());
        response.task().run();
    }

    /** Waiters resume in a separate task, because capacity is freed from within writes. */
    private void scheduleResume() {
        if (!resumeScheduled && !(smallWaiters.isEmpty() && largeWaiters.isEmpty())) {
            resumeScheduled = true;
            connection.executeAfterPoll(resumeTask);
        }
    }

    private void resumeWaiters() {
        resumeScheduled = false;
        while (!smallWaiters.isEmpty() && !isFull()) {
            var next = smallWaiters.pollFirstEntry();
            next.getKey().resume(next.getValue());
        }
        while (!largeWaiters.isEmpty()
                && fits(largeWaiters.firstEntry().getValue().expectedBytes())) {
            var next = largeWaiters.pollFirstEntry();
            next.getKey().resume(() -> reserveAndRun(next.getKey(), next.getValue()));
        }
    }

    /**
     * The limits on response memory.
     *
     * @param maxQueuedBytes queued bytes per connection above which all new calls wait
     * @param maxLargeBytes queued and reserved bytes per connection above which large responses wait
     * @param maxWaitingCalls the capacity of each of a connection's two wait queues
     */
    public record Limits(long maxQueuedBytes, long maxLargeBytes, int maxWaitingCalls) {
        /** Dozens of large responses; a client with more outstanding is not reading. */
        private static final long MAX_QUEUED_BYTES = 256L << 20;

        /** Enough to saturate any network. */
        private static final long MAX_LARGE_BYTES = 64L << 20;

        /** Each waiting call holds a few kilobytes of heap. */
        private static final int MAX_WAITING_CALLS = 10_000;

        static Limits of(long bytes) {
            return new Limits(Math.min(MAX_QUEUED_BYTES, bytes), Math.min(MAX_LARGE_BYTES, bytes), MAX_WAITING_CALLS);
        }
    }
}
