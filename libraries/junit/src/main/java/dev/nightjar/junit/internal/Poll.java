/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import dev.nightjar.UnavailableException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Bounded waits. A timeout or an interrupt throws {@link UnavailableException}. Stateless. */
final class Poll {
    /** Allows for many election rounds on a loaded machine. */
    static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    private Poll() {}

    static void until(String description, BooleanSupplier condition) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.getAsBoolean()) {
            if (Thread.currentThread().isInterrupted()) {
                throw new UnavailableException("interrupted while waiting for " + description, null);
            }
            if (System.nanoTime() - deadline > 0) {
                throw new UnavailableException(
                        "timed out after waiting " + TIMEOUT.toSeconds() + " s for " + description, null);
            }
            LockSupport.parkNanos(INTERVAL_NANOS);
        }
    }

    /** Returns the first value that is not null. */
    static <T> T forValue(String description, Supplier<@Nullable T> attempt) {
        CompletableFuture<T> found = new CompletableFuture<>();
        until(description, () -> {
            T value = attempt.get();
            return value != null && found.complete(value);
        });
        return found.join();
    }

    static <T> T await(String description, CompletableFuture<T> future) {
        try {
            return future.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new UnavailableException("interrupted while waiting for " + description, e);
        } catch (ExecutionException | TimeoutException e) {
            throw new UnavailableException("failed while waiting for " + description + ": " + e, e);
        }
    }
}
