/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import java.io.OutputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Writes log lines on a dedicated thread, so that a slow disk or an unread pipe cannot block the threads that log.
 *
 * <p>The caller normally waits for its line, so that a crash does not lose it. Callers include the event loops, so a
 * token bucket limits their waiting to a twentieth of the time. That also matters when the CPUs are saturated, because
 * each wait then takes milliseconds and every request is logged as slow. After a wait has timed out, lines are queued
 * without waiting until the output has caught up; lines that exceed the queue are dropped. Not thread-safe; the appender
 * serializes calls.
 */
final class AsyncOutput extends OutputStream {
    static final int MAX_QUEUED_BYTES = 1 << 20;

    /** The time that must pass for each unit of waiting. */
    private static final int REFILL_RATIO = 20;

    private static final long CLOSE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The end of the backlog that is still written if closing times out. It says why the process exits. */
    private static final int TAIL_BYTES = 4096;

    private final LogOutput output;
    private final long maxWaitNanos;
    private final AtomicLong queuedBytes = new AtomicLong();
    private final Executor writer;
    private long budgetNanos;
    private long lastWaitEndNanos = System.nanoTime();
    private volatile boolean tailOnly;

    /**
     * @param writer must run its tasks in order
     * @param maxWait the size of the token bucket
     */
    AsyncOutput(LogOutput output, Executor writer, Duration maxWait) {
        this.writer = writer;
        this.output = output;
        this.maxWaitNanos = maxWait.toNanos();
        this.budgetNanos = maxWaitNanos;
    }

    @Override
    public void write(byte[] bytes, int offset, int length) {
        long backlog = queuedBytes.get();
        if (backlog >= MAX_QUEUED_BYTES) {
            return;
        }
        byte[] line = Arrays.copyOfRange(bytes, offset, offset + length);
        CountDownLatch written = submit(length, () -> {
            if (!tailOnly || queuedBytes.get() - length <= TAIL_BYTES) {
                output.write(line, 0, length);
            }
        });
        if (backlog == 0) {
            long start = System.nanoTime();
            budgetNanos = Math.min(maxWaitNanos, budgetNanos + (start - lastWaitEndNanos) / REFILL_RATIO);
            await(written, budgetNanos);
            lastWaitEndNanos = System.nanoTime();
            budgetNanos = Math.max(-maxWaitNanos, budgetNanos - (lastWaitEndNanos - start));
        }
    }

    @Override
    public void write(int value) {
        write(new byte[] {(byte) value}, 0, 1);
    }

    /** Waits a second for the queued lines, and then another for only the last of them. */
    @Override
    public void close() {
        CountDownLatch closed = submit(0, output::close);
        await(closed, CLOSE_TIMEOUT_NANOS);
        tailOnly = true;
        await(closed, CLOSE_TIMEOUT_NANOS);
    }

    private CountDownLatch submit(int bytes, Runnable task) {
        queuedBytes.addAndGet(bytes);
        CountDownLatch done = new CountDownLatch(1);
        writer.execute(() -> {
            try {
                task.run();
            } finally {
                queuedBytes.addAndGet(-bytes);
                done.countDown();
            }
        });
        return done;
    }

    private static void await(CountDownLatch done, long nanos) {
        boolean interrupted = Thread.interrupted(); // an interrupted thread must still wait for its line
        try {
            var _ = done.await(nanos, TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
