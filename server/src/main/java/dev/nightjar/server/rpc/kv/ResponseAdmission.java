/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.kv;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.RequestOp;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.RangeQueries;
import dev.nightjar.core.mvcc.RangeQuery;
import dev.nightjar.server.rpc.CallTasks;
import dev.nightjar.server.rpc.UnaryCall;
import dev.nightjar.wire.RawCall;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.function.ToLongFunction;

/**
 * Admits calls with large responses, in FIFO order, while their estimated memory fits a server-wide limit. Thread-safe.
 *
 * <p>A response passes two limits. Its connection bounds the bytes that one client has not read yet. The server's
 * {@link ResponseBudget} bounds the heap for building responses, and fails a sort once it is exhausted. This queue
 * keeps the sum of the estimates to a part of that budget, so that calls wait instead of failing.
 */
final class ResponseAdmission {

    /** Each waiting call takes a few kilobytes of heap. Further calls are rejected. */
    static final int MAX_WAITERS = 10_000;

    /** Responses up to this size bypass admission. */
    private static final long MAX_SMALL_BYTES = 64 << 10;

    /**
     * The expected cost of a response.
     *
     * @param responseBytes reserved on the connection; 0 for a small response
     * @param memoryBytes reserved on the server, for the response or for sorting one of its ranges
     */
    record Estimate(long responseBytes, long memoryBytes) {
        static final Estimate SMALL = new Estimate(0, 0);
    }

    private record Waiter(RawCall call, long bytes, Runnable task) {}

    private final long limitBytes;
    private final Queue<Waiter> waiters = new ArrayDeque<>();
    private long admittedBytes;
    private boolean retryScheduled;

    ResponseAdmission(long limitBytes) {
        this.limitBytes = limitBytes;
    }

    /** Runs the task on the call's event loop once the connection and the server have capacity for its response. */
    void admit(UnaryCall call, Estimate estimate, Runnable task) {
        call.raw().reserveResponse(estimate.responseBytes, () -> acquire(call, estimate.memoryBytes, task));
    }

    /**
     * Runs the task once the server has capacity, unless the call is closed by then. Fails the call if the queue is
     * full. The bytes are held until {@link UnaryCall#release}. Must be called on the call's event loop.
     */
    void acquire(UnaryCall call, long bytes, Runnable task) {
        if (bytes == 0) {
            task.run();
            return;
        }
        boolean accepted = offer(call.raw(), bytes, () -> {
            if (call.isClosed()) {
                release(bytes);
            } else {
                call.onRelease(() -> release(bytes));
                task.run();
            }
        });
        if (!accepted) {
            call.fail(ApiError.TOO_MANY_REQUESTS);
        }
    }

    /** Runs the task now or queues it; the task must {@link #release} the bytes. Returns false if the queue is full. */
    boolean offer(RawCall call, long bytes, Runnable task) {
        synchronized (this) {
            if (!waiters.isEmpty() || !hasCapacity(call, bytes)) {
                if (waiters.size() == MAX_WAITERS) {
                    return false;
                }
                waiters.add(new Waiter(call, bytes, task));
                scheduleRetry();
                return true;
            }
            admittedBytes += bytes;
        }
        task.run();
        return true;
    }

    synchronized void release(long bytes) {
        admittedBytes -= bytes;
        admitWaiters();
    }

    /** A response of any size is admitted if it is the only one. */
    private boolean hasCapacity(RawCall call, long bytes) {
        return admittedBytes == 0 || (admittedBytes + bytes <= limitBytes && call.hasMemoryFor(bytes));
    }

    private void admitWaiters() {
        for (Waiter next = waiters.peek(); next != null && hasCapacity(next.call, next.bytes); next = waiters.peek()) {
            waiters.remove();
            admittedBytes += next.bytes;
            next.call.eventLoop().execute(next.task);
        }
    }

    /** The release of direct memory is not signaled, so a non-empty queue polls for it. */
    private void scheduleRetry() {
        Waiter first = waiters.peek();
        if (first != null && !retryScheduled) {
            retryScheduled = true;
            CallTasks.retryLater(first.call, this::retry);
        }
    }

    private synchronized void retry() {
        retryScheduled = false;
        admitWaiters();
        scheduleRetry();
    }

    /** Returns 0 for sizes that bypass admission. */
    static long zeroIfSmall(long bytes) {
        return bytes > MAX_SMALL_BYTES ? bytes : 0;
    }

    /**
     * Estimates the response to one transaction, delete or put. Single keys and ranges with a small limit are looked
     * up; all other ranges count as large. Not thread-safe.
     */
    static final class Estimator {

        /** The most that one response has in flight, whether in one buffer or in chunks. */
        static final long LARGE_BYTES = LargeResponseSender.MAX_UNCHUNKED_BYTES;

        /** The highest range limit for which keys are looked up. */
        static final long MAX_LOOKUP_KEYS = 8;

        /** Bounds the time on the event loop, at a microsecond per lookup. Requests that need more count as large. */
        static final int MAX_LOOKUPS = 512;

        private final ToLongFunction<RangeQuery> valueBytes;
        private final ToLongFunction<RangeQuery> sortBytes;
        private int lookups;
        private long maxSortBytes;

        /**
         * @param valueBytes returns the size of one key-value, or of the first few of a range in key order
         * @param sortBytes returns the memory needed to sort a range
         */
        Estimator(ToLongFunction<RangeQuery> valueBytes, ToLongFunction<RangeQuery> sortBytes) {
            this.valueBytes = valueBytes;
            this.sortBytes = sortBytes;
        }

        Estimate estimate(TxnRequest request) {
            return toEstimate(bytes(request));
        }

        Estimate estimate(DeleteRangeRequest request) {
            return toEstimate(bytes(request));
        }

        Estimate estimatePrevKv(byte[] key) {
            return toEstimate(lookUp(RangeQuery.of(key)));
        }

        private Estimate toEstimate(long bytes) {
            long responseBytes = Math.min(zeroIfSmall(bytes), LARGE_BYTES);
            return new Estimate(responseBytes, Math.max(responseBytes, zeroIfSmall(maxSortBytes)));
        }

        private long bytes(TxnRequest request) {
            return Math.max(bytes(request.getSuccessList()), bytes(request.getFailureList()));
        }

        private long bytes(List<RequestOp> ops) {
            long sum = 0;
            for (RequestOp op : ops) {
                sum += switch (op.getRequestCase()) {
                    case REQUEST_RANGE -> bytes(op.getRequestRange());
                    case REQUEST_PUT ->
                        op.getRequestPut().getPrevKv()
                                ? lookUp(op.getRequestPut().getKey())
                                : 0;
                    case REQUEST_DELETE_RANGE -> bytes(op.getRequestDeleteRange());
                    case REQUEST_TXN -> bytes(op.getRequestTxn());
                    case REQUEST_NOT_SET -> 0;
                };
            }
            return sum;
        }

        private long bytes(RangeRequest request) {
            if (request.getCountOnly()) {
                return 0;
            }
            RangeQuery query = RangeQueries.of(request);
            if (!query.isInKeyOrder() && ++lookups <= MAX_LOOKUPS) {
                // Ranges are sorted one at a time.
                maxSortBytes = Math.max(maxSortBytes, sortBytes.applyAsLong(query));
            }
            boolean fewKeys = request.getRangeEnd().isEmpty()
                    || (request.getLimit() > 0 && request.getLimit() <= MAX_LOOKUP_KEYS);
            // For other sort orders, the first keys in key order are only an approximation.
            return fewKeys ? lookUp(query) : LARGE_BYTES;
        }

        private long bytes(DeleteRangeRequest request) {
            if (!request.getPrevKv()) {
                return 0;
            }
            return request.getRangeEnd().isEmpty() ? lookUp(request.getKey()) : LARGE_BYTES;
        }

        private long lookUp(ByteString key) {
            return lookUp(RangeQuery.of(key.toByteArray()));
        }

        private long lookUp(RangeQuery query) {
            return ++lookups > MAX_LOOKUPS ? LARGE_BYTES : valueBytes.applyAsLong(query);
        }
    }
}
