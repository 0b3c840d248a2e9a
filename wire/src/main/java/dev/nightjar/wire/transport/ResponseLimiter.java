/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.transport;

import dev.nightjar.wire.RequestBudget;
import io.grpc.Status;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.ByteBufAllocatorMetricProvider;
import java.util.LinkedHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Bounds the direct memory held by the unread responses of one HTTP/2 connection. Not thread-safe; confined to the
 * event loop.
 *
 * <p>Flow control alone is not enough, because a response is serialized in full before flow control sees it. A client
 * that sends requests but never reads would exhaust the memory. Calls therefore acquire capacity before they produce a
 * response, and wait in FIFO order if there is none:
 *
 * <pre>
 * acquire(16 MB) --&gt; reserved: 16 MB estimated --send--&gt; queued: 30 MB actual --written to socket--&gt; free
 * </pre>
 *
 * <p>Small responses wait only while the connection {@linkplain #isFull is full}. Large ones have a lower limit, so
 * that they cannot block the small ones. A few full connections could still exhaust the memory, so queued bytes also
 * count towards the {@link Backlog} of the port, which tightens the limits as it grows. An HTTP/1.1 connection has one
 * response at a time and needs only the backlog.
 *
 * <p>Two other limits complement this one. {@link RequestBudget} covers the inbound direction: connections, open calls
 * and their requests. The server-wide {@code ResponseBudget} covers the heap that read results occupy until they are
 * serialized. A large read acquires capacity here first, so a stalled client waits without holding any of that budget.
 */
public final class ResponseLimiter {
    /** The status of a call that is rejected because its own connection has too many unread responses. */
    public static final Status CONNECTION_FULL =
            Status.RESOURCE_EXHAUSTED.withDescription("too many unread answers on this connection");

    private static final Status PORT_FULL = Status.RESOURCE_EXHAUSTED.withDescription("too many unread responses");

    /** A response up to this size is never rejected, because it costs no more than its call. */
    private static final int SMALL_RESPONSE_BYTES = 16 * 1024;

    /** A connection with at most this much queued is not throttled because of other connections. */
    private static final int EXEMPT_BYTES = 256 * 1024;

    private static final long RECHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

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
    private final Backlog backlog;
    private final Runnable onCapacity;
    private final LinkedHashMap<Caller, Runnable> smallWaiters = new LinkedHashMap<>();
    private final LinkedHashMap<Caller, LargeResponse> largeWaiters = new LinkedHashMap<>();
    private final Runnable resumeTask = this::resumeWaiters;
    private long queuedBytes;
    private long reservedBytes;
    private boolean resumeScheduled;
    private boolean recheckScheduled;

    /** @param onCapacity runs when {@link #isFull} or {@link #isThrottled} may have become false */
    public ResponseLimiter(Connection connection, Runnable onCapacity) {
        this.connection = connection;
        this.limits = connection.config().tuning().responses();
        this.backlog = connection.config().backlog();
        this.onCapacity = onCapacity;
    }

    public long queuedBytes() {
        return queuedBytes;
    }

    /** Returns whether so much is queued that new calls must wait. */
    public boolean isFull() {
        return queuedBytes > limits.maxQueuedBytes()
                || (backlog.queuedBytes() > limits.maxDirectBytes() / 2 && isThrottled());
    }

    /**
     * Returns whether streams must stop writing because the port's backlog is over budget and this connection
     * contributes to it. Other connections do not signal when they drain, so a true result schedules a recheck.
     */
    public boolean isThrottled() {
        boolean throttled = queuedBytes > EXEMPT_BYTES && backlog.isOverBudget();
        if (throttled && !recheckScheduled) {
            recheckScheduled = true;
            var _ = connection.schedule(this::recheck, RECHECK_NANOS);
        }
        return throttled;
    }

    private void recheck() {
        recheckScheduled = false;
        onCapacity.run();
        scheduleResume();
    }

    /** Returns the status with which to reject a response that starts with this many bytes, or null to send it. */
    public @Nullable Status checkResponse(int bytes) {
        if (bytes <= SMALL_RESPONSE_BYTES) {
            return null;
        }
        if (isFull()) {
            return CONNECTION_FULL;
        }
        // Every connection may queue one response regardless of the backlog, so hundreds of them can reach this limit.
        return backlog.queuedBytes() > limits.maxDirectBytes() / 4 * 3 ? PORT_FULL : null;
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
        backlog.add(bytes);
    }

    /** Records that queued bytes were written to the socket or discarded. */
    public void onSent(int bytes) {
        boolean wasFull = isFull();
        boolean wasExempt = queuedBytes <= EXEMPT_BYTES;
        queuedBytes -= bytes;
        backlog.add(-bytes);
        if ((wasFull && !isFull()) || (!wasExempt && queuedBytes <= EXEMPT_BYTES)) {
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
     * @param maxDirectBytes direct memory of the process above which no large response is produced
     * @param maxWaitingCalls the capacity of each of a connection's two wait queues
     */
    public record Limits(long maxQueuedBytes, long maxLargeBytes, long maxDirectBytes, int maxWaitingCalls) {
        /** Dozens of large responses; a client with more outstanding is not reading. */
        private static final long MAX_QUEUED_BYTES = 256L << 20;

        /** Enough to saturate any network. */
        private static final long MAX_LARGE_BYTES = 64L << 20;

        /** Each waiting call holds a few kilobytes of heap. */
        private static final int MAX_WAITING_CALLS = 10_000;

        /**
         * Derives the limits from the maximum direct memory. One connection gets at most an eighth of it, and a quarter
         * is kept for requests and small responses.
         */
        static Limits of(long directMemoryBytes) {
            return new Limits(
                    Math.min(MAX_QUEUED_BYTES, directMemoryBytes / 8),
                    Math.min(MAX_LARGE_BYTES, directMemoryBytes / 8),
                    directMemoryBytes - directMemoryBytes / 4,
                    MAX_WAITING_CALLS);
        }

        boolean hasMemoryFor(ByteBufAllocator alloc, long bytes) {
            return !(alloc instanceof ByteBufAllocatorMetricProvider provider)
                    || provider.metric().usedDirectMemory() + bytes <= maxDirectBytes;
        }
    }

    /**
     * The unread response bytes of all connections of a port. Thread-safe.
     *
     * <p>A stream may queue a quarter of the remaining budget. With the default of 128 MiB, 100 stalled streams get
     * about 1 MiB each, 1,000 get 130 KiB each, and 10,000 get the minimum.
     */
    public static final class Backlog {
        /** About one batch of a streaming response, so that a stream whose client reads always makes progress. */
        static final int MIN_STREAM_BYTES = 32 << 10;

        private final long budgetBytes;
        private final AtomicLong queuedBytes = new AtomicLong();

        /** Caps the budget at an eighth of the direct memory, because twice the budget may be queued. */
        public Backlog(long budgetBytes, long directMemoryBytes) {
            this.budgetBytes = Math.min(budgetBytes, directMemoryBytes / 8);
        }

        long queuedBytes() {
            return queuedBytes.get();
        }

        /** Adds queued bytes, or subtracts them if negative. */
        public void add(long bytes) {
            queuedBytes.addAndGet(bytes);
        }

        /** Returns how many bytes one stream may currently queue. */
        public long maxStreamBytes() {
            return Math.max(MIN_STREAM_BYTES, (budgetBytes - queuedBytes.get()) / 4);
        }

        /**
         * Returns whether more than twice the budget is queued. The per-stream limit cannot prevent this, because each
         * of thousands of streams may exceed it by one large message.
         */
        boolean isOverBudget() {
            return queuedBytes.get() > 2 * budgetBytes;
        }
    }
}
