/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import java.io.OutputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Writes log lines on a dedicated thread, so that a stalled disk or an unread pipe cannot block the threads that log.
 *
 * <p>The caller normally waits for its line, so no line is lost when the process exits. After one write has timed out,
 * lines are queued without waiting until the output has caught up; lines that exceed the queue are dropped. Not
 * thread-safe; the appender serializes calls.
 */
final class AsyncOutput extends OutputStream {
    static final int MAX_QUEUED_BYTES = 1 << 20;

    private final LogOutput output;
    private final Duration timeout;
    private final AtomicLong queuedBytes = new AtomicLong();
    private final Executor writer;

    /** Creates an output that writes on {@code writer}, which must run its tasks in order. */
    AsyncOutput(LogOutput output, Executor writer, Duration timeout) {
        this.writer = writer;
        this.output = output;
        this.timeout = timeout;
    }

    @Override
    public void write(byte[] bytes, int offset, int length) {
        if (queuedBytes.get() < MAX_QUEUED_BYTES) {
            byte[] line = Arrays.copyOfRange(bytes, offset, offset + length);
            run(length, () -> output.write(line, 0, length));
        }
    }

    @Override
    public void write(int value) {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void close() {
        run(0, output::close);
    }

    private void run(int bytes, Runnable task) {
        boolean backlogged = queuedBytes.getAndAdd(bytes) > 0;
        CountDownLatch done = new CountDownLatch(1);
        writer.execute(() -> {
            try {
                task.run();
            } finally {
                queuedBytes.addAndGet(-bytes);
                done.countDown();
            }
        });
        if (!backlogged) {
            await(done);
        }
    }

    private void await(CountDownLatch done) {
        boolean interrupted = Thread.interrupted(); // an interrupted thread must still wait for its line
        try {
            var _ = done.await(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
