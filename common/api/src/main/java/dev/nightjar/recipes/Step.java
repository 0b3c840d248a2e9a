/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One step of a task. It occupies a thread while its action runs, but not while it waits for its start signal. The
 * action runs at most once.
 */
final class Step {
    private final Signal start;
    private final Callable<@Nullable Step> action;

    /** Prevents a second run, because an executor may have queued a task even though {@code execute} has thrown. */
    private final AtomicInteger attempts = new AtomicInteger();

    /** @param action runs once {@code start} has fired, and returns the next step, or null if it is the last */
    Step(Signal start, Callable<@Nullable Step> action) {
        this.start = start;
        this.action = action;
    }

    /**
     * Runs this step and its successors, and then {@code onEnd} with what has been thrown, if anything. A full heap ends
     * the task, and {@code onEnd} is then repeated until it succeeds.
     */
    void run(Executor executor, Consumer<@Nullable Throwable> onEnd) {
        start.onFire(() -> {
            try {
                executor.execute(() -> act(executor, onEnd));
            } catch (OutOfMemoryError e) { // no thread could be started
                Consumer<Executor> again = same -> run(same, onEnd);
                Threads.schedule(() -> Threads.handOff(again, executor), Session.RETRY_NANOS);
            }
        });
    }

    private void act(Executor executor, Consumer<@Nullable Throwable> onEnd) {
        if (attempts.getAndIncrement() > 0) {
            return;
        }
        Throwable thrown = null;
        Step next = null;
        try {
            next = action.call();
            if (next != null) {
                next.run(executor, onEnd);
                return;
            }
        } catch (Throwable e) { // other JVM languages throw anything from a listener
            thrown = e;
        }
        if (next == null || next.attempts.getAndIncrement() == 0) {
            Threads.handOff(onEnd, thrown);
        }
    }
}
