/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import dev.nightjar.base.ElasticExecutor;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedList;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Limits how fast threads are started for listeners. Thread-safe.
 *
 * <p>A listener that blocks needs a thread, so their number cannot be limited. Instead, each call takes a permit, which it
 * loses if it runs long. Listeners that were quick before have permits of their own, and so do not wait behind slow ones.
 */
@SuppressWarnings("JdkObsolete") // unlike an ArrayDeque, a LinkedList stays intact if the heap is full
final class ListenerScheduler {
    private static final int PERMITS = 64;
    private static final int QUICK_PERMITS = 8;
    private static final long PERMIT_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long QUICK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final CallbackThreads threads;

    // Guarded by this.
    private final Deque<Task> quick = new LinkedList<>();
    private final Deque<Task> slow = new LinkedList<>();
    private final Deque<Task> permitted = new ArrayDeque<>(2 * (PERMITS + QUICK_PERMITS));
    private boolean timerPending;
    private boolean tookSlow;

    ListenerScheduler(CallbackThreads threads) {
        this.threads = threads;
    }

    Runnable register(BooleanSupplier task) {
        return new Task(task)::submit;
    }

    /** Starts the tasks that can get a permit. If the store is closed, all can. */
    private void dispatch() {
        long now = threads.scheduler().nanoTime();
        while (!permitted.isEmpty() && now - permitted.element().startNanos >= PERMIT_NANOS) {
            permitted.remove();
        }
        while (!quick.isEmpty() || !slow.isEmpty()) {
            boolean full = permitted.size() >= PERMITS + (quick.isEmpty() ? 0 : QUICK_PERMITS);
            if (full && !threads.isClosed() && tryStartTimer(permitted.element().startNanos + PERMIT_NANOS - now)) {
                return;
            }
            // Alternate between the queues, because the quick listeners may all have become slow.
            tookSlow = !slow.isEmpty() && (quick.isEmpty() || (!tookSlow && permitted.size() < PERMITS));
            Task task = tookSlow ? slow.remove() : quick.remove();
            task.startNanos = now;
            threads.execute(task.runner);
            if (!full) {
                permitted.add(task);
            }
        }
    }

    private boolean tryStartTimer(long delayNanos) {
        try {
            if (!timerPending) {
                threads.schedule(this::onTimer, delayNanos);
                timerPending = true;
            }
            return true;
        } catch (OutOfMemoryError e) {
            return false;
        }
    }

    private synchronized void onTimer() {
        timerPending = false;
        dispatch();
    }

    private final class Task {
        private final BooleanSupplier action;
        private final Runnable runner = ElasticExecutor.preallocate(this::run);
        private long startNanos;

        /** How long the last call of the listener took; negative before the first. */
        private long lastNanos = -1;

        Task(BooleanSupplier action) {
            this.action = action;
        }

        /** A listener that has never been called may be quick, so it goes before the slow ones. */
        void submit() {
            synchronized (ListenerScheduler.this) {
                try {
                    if (lastNanos < 0) {
                        slow.addFirst(this);
                    } else {
                        (lastNanos < QUICK_NANOS ? quick : slow).add(this);
                    }
                } catch (OutOfMemoryError e) {
                    threads.execute(runner);
                }
                dispatch();
            }
        }

        private void run() {
            long start = threads.scheduler().nanoTime();
            boolean called = action.getAsBoolean();
            synchronized (ListenerScheduler.this) {
                if (called) {
                    lastNanos = threads.scheduler().nanoTime() - start;
                }
                permitted.remove(this);
                dispatch();
            }
        }
    }
}
