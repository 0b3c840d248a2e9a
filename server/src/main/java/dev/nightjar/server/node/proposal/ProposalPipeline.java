/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.consensus.CongestionWindow;
import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;

/**
 * The entries that a {@link ProposalBatcher} has in flight, and when the next one may follow. Thread-safe.
 *
 * <p>An entry leaves at once if it is full or nothing is in flight. Otherwise it lingers until about two milliseconds
 * after the previous one. With nearby peers the previous entry usually commits first, so batches grow with the load;
 * with distant peers a write never waits a round trip for an earlier one. A {@link CongestionWindow} limits the bytes
 * in flight, and with them the time that an urgent entry spends behind clients' writes in the log.
 */
public final class ProposalPipeline {

    /** A quarter of what a leader accepts from all members together. */
    static final int MAX_ENTRIES = 256;

    private static final long LINGER_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    /** Added per entry in flight, so that the number of small entries grows with the square root of the latency. */
    private static final long LINGER_NANOS_PER_ENTRY = LINGER_NANOS / 16;

    private final LongSupplier diskLimit;
    private final ScheduledExecutorService timer;
    private final AtomicBoolean timerSet = new AtomicBoolean();

    /** Guarded by this, as are the fields below. */
    private final CongestionWindow window;

    private int entries;
    private long lastSentNanos;

    /** @param diskLimit a further limit on the bytes in flight, see {@code DiskReserve.maxBytesInFlight} */
    public ProposalPipeline(
            long maxBytes, LongSupplier diskLimit, Duration electionTimeout, ScheduledExecutorService timer) {
        this.window = new CongestionWindow(maxBytes, electionTimeout);
        this.diskLimit = diskLimit;
        this.timer = timer;
    }

    /**
     * Whether the next entry may leave now. If not, the caller asks again when an entry completes or is full.
     *
     * @param retry runs when the linger time is over, if that is all the entry waits for
     */
    boolean admits(boolean isFullEntry, long nowNanos, Runnable retry) {
        long remainingNanos;
        synchronized (this) {
            if (entries >= MAX_ENTRIES || window.isFull() || window.bytesInFlight() >= diskLimit.getAsLong()) {
                return false;
            }
            remainingNanos = LINGER_NANOS + entries * LINGER_NANOS_PER_ENTRY - (nowNanos - lastSentNanos);
            if (entries == 0 || isFullEntry || remainingNanos <= 0) {
                return true;
            }
        }
        if (timerSet.compareAndSet(false, true)) {
            schedule(remainingNanos, retry);
        }
        return false;
    }

    private void schedule(long delayNanos, Runnable retry) {
        Runnable task = () -> {
            timerSet.set(false);
            retry.run();
        };
        try {
            var _ = timer.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            timerSet.set(false); // the member is stopping, and closing the batcher fails the queued writes
        }
    }

    synchronized void sent(int bytes, long nowNanos) {
        entries++;
        lastSentNanos = nowNanos;
        window.sent(bytes);
    }

    synchronized void completed(int bytes, long latencyNanos) {
        entries--;
        window.acknowledged(bytes, latencyNanos);
    }
}
