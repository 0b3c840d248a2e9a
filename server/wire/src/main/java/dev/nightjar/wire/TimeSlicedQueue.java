/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.channel.EventLoop;
import io.netty.util.concurrent.FastThreadLocal;
import java.util.ArrayDeque;
import java.util.LinkedHashSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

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
        var _ = loop.schedule(() -> runSlice(loop, queue), 0, TimeUnit.NANOSECONDS)
                .addListener(slice -> {
                    // An event loop that shuts down cancels what is scheduled, but a task may have a buffer to release.
                    while (slice.isCancelled() && !queue.isEmpty()) {
                        queue.remove().run();
                    }
                });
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

    /** Returns a group that runs {@code action} on {@code loop} for each item added to it. */
    public <T> Group<T> newGroup(EventLoop loop, Consumer<T> action) {
        return new Group<>(loop, action);
    }

    /**
     * A FIFO set of work items that occupies at most one slot in the queue, so that groups are served round-robin. Not
     * thread-safe; confined to its event loop.
     */
    public final class Group<T> {
        private final EventLoop loop;
        private final Consumer<T> action;
        private final LinkedHashSet<T> items = new LinkedHashSet<>();
        private boolean submitted;

        private Group(EventLoop loop, Consumer<T> action) {
            this.loop = loop;
            this.action = action;
        }

        public void add(T item) {
            items.add(item);
            submitNext();
        }

        public void remove(T item) {
            items.remove(item);
        }

        private void submitNext() {
            if (!submitted && !items.isEmpty()) {
                submitted = true;
                submit(loop, this::runNext);
            }
        }

        private void runNext() {
            submitted = false;
            if (!items.isEmpty()) {
                T next = items.removeFirst();
                submitNext();
                action.accept(next);
            }
        }
    }
}
