/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.driver;

import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** Waits for conditions that can only be polled. Thread-safe. */
public final class Await {
    private static final long POLL_NANOS = Duration.ofMillis(20).toNanos();

    private Await() {}

    /**
     * Evaluates the condition until it is true, and fails after {@code timeout}. Does not sleep: the condition is
     * expected to block on a network round trip.
     */
    public static void until(String description, Duration timeout, BooleanSupplier condition) {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() > deadlineNanos) {
                throw new AssertionError("timed out after " + timeout + " waiting for: " + description);
            }
        }
    }

    /**
     * Like {@link #until}, but sleeps 20 ms between attempts. For conditions that are cheap to evaluate or take seconds
     * to hold.
     */
    public static void poll(String description, Duration timeout, BooleanSupplier condition) {
        until(description, timeout, () -> {
            boolean met = condition.getAsBoolean();
            if (!met) {
                LockSupport.parkNanos(POLL_NANOS);
            }
            return met;
        });
    }

    /**
     * Retries a gRPC call until it succeeds. Fails after {@code timeout}, with the last error as a suppressed
     * exception.
     */
    public static void untilSuccess(String description, Duration timeout, Runnable call) {
        List<StatusRuntimeException> failures = new ArrayList<>();
        try {
            poll(description, timeout, () -> {
                try {
                    call.run();
                    return true;
                } catch (StatusRuntimeException e) {
                    failures.clear();
                    failures.add(e);
                    return false;
                }
            });
        } catch (AssertionError e) {
            failures.forEach(e::addSuppressed);
            throw e;
        }
    }
}
