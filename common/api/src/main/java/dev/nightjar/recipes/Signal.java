/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.WatchListener;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;

/** An event that happens once. Unlike those of a future, its listeners can be removed. Thread-safe. */
final class Signal {
    private static final Consumer<Signal> CALL_ALL = Signal::callAll;
    private static final Consumer<Runnable> RUN = Runnable::run;

    private final CountDownLatch fired = new CountDownLatch(1);
    private final Map<Object, Runnable> listeners = new ConcurrentHashMap<>();

    void fire() {
        fired.countDown();
        Threads.handOff(CALL_ALL, this);
    }

    boolean hasFired() {
        return fired.getCount() == 0;
    }

    /**
     * Adds a listener, which must not block. The listener is called again if it fails because the heap is full. It runs
     * at once if the signal has fired.
     */
    WatchListener.Registration onFire(Runnable listener) {
        Object id = new Object();
        listeners.put(id, listener);
        if (hasFired()) {
            call(id);
        }
        return () -> listeners.remove(id);
    }

    private void callAll() {
        listeners.keySet().forEach(this::call);
    }

    private void call(Object id) {
        Runnable listener = listeners.remove(id);
        if (listener != null) {
            Threads.handOff(RUN, listener);
        }
    }

    boolean await(Scheduler scheduler, long timeoutNanos) throws InterruptedException {
        return scheduler.await(fired, timeoutNanos);
    }

    void await() throws InterruptedException {
        fired.await();
    }

    /** Waits for the signal or the timeout, and preserves the thread's interrupt status. */
    void awaitUninterruptibly(Scheduler scheduler, long timeoutNanos) {
        long start = scheduler.nanoTime();
        boolean interrupted = false;
        while (true) {
            try {
                await(scheduler, timeoutNanos - (scheduler.nanoTime() - start));
                break;
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns a signal that fires with the first of several. */
    static Signal any(Signal... signals) {
        Signal any = new Signal();
        for (Signal signal : signals) {
            any.onFire(signal.onFire(any::fire)::close);
        }
        return any;
    }

    /** Returns a signal that fires after a delay, or earlier with this one. */
    Signal orAfter(Scheduler scheduler, long delayNanos) {
        Signal any = any(this);
        scheduler.schedule(any::fire, delayNanos);
        return any;
    }

    static Signal fired() {
        Signal signal = new Signal();
        signal.fire();
        return signal;
    }
}
