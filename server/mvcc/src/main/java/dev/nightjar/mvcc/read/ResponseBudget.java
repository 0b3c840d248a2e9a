/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.read;

import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * The store's view of the server's memory pool: the heap that reads may use to build responses. Thread-safe.
 *
 * <p>A small request can read the whole store many times over. Without a limit it could exhaust the heap, and do so
 * again at every restart when the log is replayed. Memory that grows with the data read is therefore acquired here
 * before it is allocated: key-values copied into command results, and the addresses that a cursor caches or sorts.
 *
 * <p>The replicated state never depends on the budget. When it is exhausted, a command defers its reads until the
 * response is sent, and a sort fails with {@link ReadTooLargeException}.
 */
public final class ResponseBudget {

    /** For reads that are known to be small. */
    public static final ResponseBudget UNLIMITED = new ResponseBudget(Long.MAX_VALUE);

    private final AtomicLong usedBytes;
    private final LongSupplier limitBytes;
    private final long maxBytes;

    /** Creates a budget that belongs to no pool. */
    public ResponseBudget(long limitBytes) {
        this(new AtomicLong(), () -> limitBytes, limitBytes);
    }

    /**
     * @param usedBytes the pool's counter
     * @param limitBytes may change at any time
     * @param maxBytes the most that one read can get, however little else uses memory
     */
    public ResponseBudget(AtomicLong usedBytes, LongSupplier limitBytes, long maxBytes) {
        this.usedBytes = usedBytes;
        this.limitBytes = limitBytes;
        this.maxBytes = maxBytes;
    }

    /** Acquires all of the bytes, or none and returns false. */
    public boolean tryAcquire(long bytes) {
        if (usedBytes.addAndGet(bytes) > limitBytes()) {
            usedBytes.addAndGet(-bytes);
            return false;
        }
        return true;
    }

    public void release(long bytes) {
        usedBytes.addAndGet(-bytes);
    }

    public long limitBytes() {
        return limitBytes.getAsLong();
    }

    long maxBytes() {
        return maxBytes;
    }

    public long usedBytes() {
        return usedBytes.get();
    }

    /** Returns an empty reservation for the response to one command. */
    public Reservation newReservation() {
        return new Reservation(this);
    }

    /** The bytes acquired for the key-values that one command copies. Not thread-safe. */
    public static final class Reservation {

        /** For a command whose result is discarded, as on followers and during replay. Never acquires anything. */
        public static final Reservation DISCARDED = new Reservation(new ResponseBudget(0));

        /** Bounds the heap and the apply time that a batch of commands spends on copying. */
        public static final int MAX_BYTES = 64 << 10;

        /** Estimated size of the objects and arrays around one copied key-value. */
        public static final int KEY_VALUE_OVERHEAD_BYTES = 200;

        private final ResponseBudget budget;
        private long bytes;

        private Reservation(ResponseBudget budget) {
            this.budget = budget;
        }

        public boolean isDiscarded() {
            return this == DISCARDED;
        }

        /** Acquires memory for copies of key-values with the given total size, or nothing and returns false. */
        public boolean tryAdd(long keyValues, long encodedBytes) {
            long added = keyValues * KEY_VALUE_OVERHEAD_BYTES + encodedBytes;
            if (isDiscarded() || bytes + added > MAX_BYTES || !budget.tryAcquire(added)) {
                return false;
            }
            bytes += added;
            return true;
        }

        /** Returns the bytes to {@linkplain ResponseBudget#release release} once the response has been sent. */
        public long bytes() {
            return bytes;
        }
    }
}
