/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A part of a task that holds a thread while it acts, and none while it waits.
 *
 * @param action runs once {@code start} has fired, and returns the next step, or null if it is the last
 */
record Step(Signal start, Callable<@Nullable Step> action) {
    /** Runs this step and its successors, and then {@code onEnd} with what has been thrown, if anything. */
    void run(Executor executor, Consumer<@Nullable Throwable> onEnd) {
        start.onFire(() -> {
            try {
                executor.execute(() -> act(executor, onEnd));
            } catch (OutOfMemoryError e) { // no thread could be started
                Threads.schedule(() -> run(executor, onEnd), Session.RETRY_NANOS);
            }
        });
    }

    private void act(Executor executor, Consumer<@Nullable Throwable> onEnd) {
        Step next;
        try {
            next = action.call();
        } catch (Throwable e) { // other JVM languages throw anything from a listener
            onEnd.accept(e);
            return;
        }
        if (next == null) {
            onEnd.accept(null);
        } else {
            next.run(executor, onEnd);
        }
    }
}
