/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts the recipes' threads. There is no pool, so nothing outlives the recipes and no task waits for another. */
final class Threads {
    private static final Logger LOG = LoggerFactory.getLogger(Threads.class);

    private Threads() {}

    static Thread create(String role, Runnable task) {
        Thread thread = new Thread(task, "nightjar-" + role);
        thread.setDaemon(true);
        thread.setUncaughtExceptionHandler((failed, error) -> LOG.error("{} failed", failed.getName(), error));
        return thread;
    }

    /** Wraps an application's listener, so that it may block or throw. */
    static Runnable detached(Runnable listener) {
        Objects.requireNonNull(listener, "listener");
        return () -> create("listener", listener).start();
    }
}
