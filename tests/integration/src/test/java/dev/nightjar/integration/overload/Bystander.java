/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import dev.nightjar.integration.support.driver.ApiClient;
import java.util.concurrent.CompletableFuture;

/** Puts one key in a loop while a test loads the server. */
final class Bystander implements AutoCloseable {
    private static final String VALUE = "v".repeat(1000);

    private final ApiClient api;
    private final CompletableFuture<Void> puts;
    private volatile boolean stopped;

    /** Takes ownership of the client, and returns after the first put, so that it is connected before the load. */
    Bystander(ApiClient api) {
        this.api = api;
        api.put("bystander", VALUE);
        puts = CompletableFuture.runAsync(this::putUntilStopped, Thread::startVirtualThread);
    }

    private void putUntilStopped() {
        while (!stopped) {
            api.put("bystander", VALUE);
        }
    }

    /** Stops, and fails if any put has failed. */
    @Override
    public void close() {
        stopped = true;
        try (api) {
            puts.join();
        }
    }
}
