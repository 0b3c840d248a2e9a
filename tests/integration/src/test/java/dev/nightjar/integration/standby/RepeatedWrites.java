/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import dev.nightjar.integration.support.driver.Await;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;

/** Writes new names on a thread of its own, with short pauses, and records those that were acknowledged. Thread-safe. */
final class RepeatedWrites implements AutoCloseable {
    private static final Duration MAX_DURATION = Duration.ofMinutes(10);

    private final List<String> acknowledged = new CopyOnWriteArrayList<>();
    private final CompletableFuture<Void> thread;
    private volatile boolean stopped;

    /** @param write writes a name, and returns whether that was acknowledged */
    RepeatedWrites(Predicate<String> write) {
        AtomicInteger counter = new AtomicInteger();
        Runnable loop = () -> Await.until("the end of the writes", MAX_DURATION, () -> {
            String name = "w" + counter.incrementAndGet();
            if (write.test(name)) {
                acknowledged.add(name);
            }
            return stopped;
        });
        thread = CompletableFuture.runAsync(loop, task -> Thread.ofPlatform().start(task));
    }

    /** Waits until ten more writes have been acknowledged. */
    void awaitProgress() {
        int target = acknowledged.size() + 10;
        Await.until("acknowledged writes", ProxiedStandby.TIMEOUT, () -> {
            if (thread.isDone()) {
                thread.join(); // throws its failure
            }
            return acknowledged.size() >= target;
        });
    }

    /** Stops writing, and returns the acknowledged names. */
    List<String> finish() {
        close();
        return acknowledged;
    }

    @Override
    public void close() {
        stopped = true;
        thread.join();
    }
}
