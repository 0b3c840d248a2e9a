/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.wire.RawCall;
import java.util.ArrayDeque;
import java.util.Queue;

/**
 * Limits how many calls do something expensive at a time. The others wait in order of arrival, and stay charged to their
 * client meanwhile. Thread-safe.
 */
public final class CallSemaphore {
    @GuardedBy("this")
    private final Queue<Runnable> waiters = new ArrayDeque<>();

    @GuardedBy("this")
    private int permits;

    public CallSemaphore(int permits) {
        this.permits = permits;
    }

    /**
     * Runs a task on the call's event loop once it has a permit, even if the call has ended by then. The permit must be
     * {@linkplain #release released}. Called on the event loop.
     */
    public void acquire(RawCall call, Runnable task) {
        synchronized (this) {
            if (permits == 0) {
                waiters.add(CallTasks.charged(call, () -> call.eventLoop().execute(task)));
                return;
            }
            permits--;
        }
        task.run();
    }

    public void release() {
        Runnable next;
        synchronized (this) {
            next = waiters.poll();
            permits += next == null ? 1 : 0;
        }
        if (next != null) {
            next.run();
        }
    }

    public synchronized boolean hasWaiters() {
        return !waiters.isEmpty();
    }
}
