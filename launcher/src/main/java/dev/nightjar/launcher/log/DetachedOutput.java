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
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Writes log lines on a thread of its own, so that a frozen disk or an unread pipe blocks no thread that logs.
 *
 * <p>The caller normally waits for its line, so no line is lost when the process ends. After one write has timed out,
 * lines are queued without waiting until the output has caught up; those that exceed the queue are dropped. Called by
 * one thread at a time.
 */
final class DetachedOutput extends OutputStream {
    static final int MAX_QUEUED_BYTES = 1 << 20;

    private static final long IDLE_SECONDS = 60;

    private final LogOutput output;
    private final Duration timeout;
    private final AtomicLong queuedBytes = new AtomicLong();
    private final Executor writer = new ThreadPoolExecutor(
            0,
            1,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            task -> Thread.ofPlatform().daemon().name("nightjar-log-writer").unstarted(task));

    DetachedOutput(LogOutput output, Duration timeout) {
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
        boolean behind = queuedBytes.getAndAdd(bytes) > 0;
        CountDownLatch done = new CountDownLatch(1);
        writer.execute(() -> {
            try {
                task.run();
            } finally {
                queuedBytes.addAndGet(-bytes);
                done.countDown();
            }
        });
        if (!behind) {
            await(done);
        }
    }

    private void await(CountDownLatch done) {
        boolean interrupted = Thread.interrupted(); // the last line of an interrupted thread matters, too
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
