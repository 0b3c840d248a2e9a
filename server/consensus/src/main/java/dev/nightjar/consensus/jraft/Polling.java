/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import dev.nightjar.base.TaskRunner;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/** Waits for changes of state for which JRaft has no callback. */
final class Polling {

    private static final long INTERVAL_MILLIS = 2;

    private Polling() {}

    /**
     * Evaluates a condition on the executor until it holds or throws, or the caller completes the returned future. The
     * condition must do one of the two once the node has stopped.
     */
    static CompletableFuture<Void> until(TaskRunner executor, BooleanSupplier condition) {
        CompletableFuture<Void> result = new CompletableFuture<>();
        executor.execute(() -> check(executor, condition, result));
        return result;
    }

    private static void check(TaskRunner executor, BooleanSupplier condition, CompletableFuture<Void> result) {
        try {
            if (result.isDone() || condition.getAsBoolean()) {
                result.complete(null);
            } else {
                executor.executeAfter(INTERVAL_MILLIS, () -> check(executor, condition, result));
            }
        } catch (RuntimeException e) {
            result.completeExceptionally(e);
        }
    }
}
