/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import com.google.common.util.concurrent.Futures;
import dev.nightjar.integration.support.driver.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Repeats steps with a short pause, each on its own thread, until it is closed. Not thread-safe. */
final class Loops implements AutoCloseable {
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<Future<?>> loops = new ArrayList<>();
    private volatile boolean closed;

    void add(Runnable step) {
        loops.add(threads.submit(() -> Await.until("the end of the test", Duration.ofHours(1), () -> {
            step.run();
            return closed;
        })));
    }

    /** Waits for the current steps, and fails if any step has failed. */
    @Override
    public void close() {
        closed = true;
        threads.close();
        loops.forEach(Futures::getUnchecked);
    }
}
