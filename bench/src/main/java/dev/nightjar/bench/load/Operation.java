/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.load;

import java.util.concurrent.CompletableFuture;

/** One request of a {@link Load}, with the check of its response. */
@FunctionalInterface
public interface Operation {
    /**
     * Sends the request without blocking.
     *
     * @param client the client of a closed loop, from 0, which has one operation in flight at a time; 0 in a paced load
     * @param sequence counts the operations of the load from 0, across all its runs
     * @return a future that fails if the request or its check fails
     */
    CompletableFuture<?> start(int client, long sequence);
}
