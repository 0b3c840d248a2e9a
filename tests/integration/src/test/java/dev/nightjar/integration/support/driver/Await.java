/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;

/** Waits for conditions that can only be polled. Thread-safe. */
public final class Await {
    private static final Duration INTERVAL = Duration.ofMillis(20);

    private Await() {}

    /**
     * Evaluates the condition on the calling thread until it is true, with a pause between attempts. Fails after
     * {@code timeout}, or as soon as the condition throws.
     */
    public static void until(String description, Duration timeout, BooleanSupplier condition) {
        try {
            Awaitility.await()
                    .pollInSameThread()
                    .dontCatchUncaughtExceptions()
                    .pollDelay(Duration.ZERO)
                    .pollInterval(INTERVAL)
                    .atMost(timeout)
                    .until(condition::getAsBoolean);
        } catch (ConditionTimeoutException e) {
            throw new AssertionError("timed out after " + timeout + " waiting for: " + description, e);
        }
    }

    /**
     * Retries a gRPC call until it succeeds. Fails after {@code timeout}, with the last error as a suppressed
     * exception.
     */
    public static void untilSuccess(String description, Duration timeout, Runnable call) {
        List<StatusRuntimeException> failures = new ArrayList<>();
        try {
            until(description, timeout, () -> {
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
