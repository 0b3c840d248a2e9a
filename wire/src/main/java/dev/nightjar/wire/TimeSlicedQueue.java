/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.channel.EventLoop;
import io.netty.util.concurrent.FastThreadLocal;
import java.util.ArrayDeque;
import java.util.concurrent.TimeUnit;

/**
 * Runs tasks on an event loop in submission order, for a short time slice between two polls of the sockets.
 *
 * <p>An event loop drains its own task queue before it polls again, so a thousand expensive tasks there would delay
 * every connection. Thread-safe; each event loop has a queue of its own. Callers bound the number of queued tasks.
 */
public final class TimeSlicedQueue {
    static final long SLICE_NANOS = 250_000;

    private final FastThreadLocal<ArrayDeque<Runnable>> queues = new FastThreadLocal<>() {
        @Override
        protected ArrayDeque<Runnable> initialValue() {
            return new ArrayDeque<>();
        }
    };

    /** Queues a task for the given event loop. */
    public void submit(EventLoop loop, Runnable task) {
        loop.execute(() -> {
            ArrayDeque<Runnable> queue = queues.get();
            queue.add(task);
            if (queue.size() == 1) {
                runAfterPoll(loop, queue);
            }
        });
    }

    private static void runAfterPoll(EventLoop loop, ArrayDeque<Runnable> queue) {
        var _ = loop.schedule(() -> runSlice(loop, queue), 0, TimeUnit.NANOSECONDS);
    }

    private static void runSlice(EventLoop loop, ArrayDeque<Runnable> queue) {
        long startNanos = System.nanoTime();
        try {
            do {
                queue.remove().run();
            } while (!queue.isEmpty() && System.nanoTime() - startNanos < SLICE_NANOS);
        } finally {
            if (!queue.isEmpty()) {
                runAfterPoll(loop, queue);
            }
        }
    }
}
