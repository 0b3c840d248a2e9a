/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/** Writes continuously on background threads until it is stopped. */
final class BusyWriter implements AutoCloseable {
    private final AtomicBoolean stopped = new AtomicBoolean();
    private final AtomicInteger writes = new AtomicInteger();
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    private final List<Thread> threads = new ArrayList<>();

    /**
     * Starts the writer threads.
     *
     * @param write performs one write, given its 1-based sequence number
     */
    BusyWriter(int writers, IntConsumer write) {
        for (int i = 0; i < writers; i++) {
            threads.add(Thread.ofPlatform().name("busy writer").start(() -> run(write)));
        }
    }

    private void run(IntConsumer write) {
        try {
            while (!stopped.get()) {
                write.accept(writes.incrementAndGet());
            }
        } catch (RuntimeException e) {
            failure.set(e);
        }
    }

    /** Stops the writers and returns the number of writes. Fails if any writer has failed. */
    int stop() throws InterruptedException {
        stopped.set(true);
        for (Thread thread : threads) {
            thread.join();
        }
        if (failure.get() != null) {
            throw new AssertionError("a writer failed", failure.get());
        }
        return writes.get();
    }

    @Override
    public void close() {
        stopped.set(true);
    }
}
