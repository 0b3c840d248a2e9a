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

/**
 * Waits for what a server can only be asked for again and again; any thread. A question is a request over the network,
 * and its answer is what the next one waits for.
 */
public final class Await {
    private static final long POLL_NANOS = Duration.ofMillis(20).toNanos();

    private Await() {}

    /** Asks until the answer is yes; fails after {@code limit}. */
    public static void until(String what, Duration limit, BooleanSupplier condition) {
        long end = System.nanoTime() + limit.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() > end) {
                throw new AssertionError("not within " + limit + ": " + what);
            }
        }
    }

    /** Like {@link #until}, at most fifty times a second, for conditions that take seconds or are cheap to test. */
    public static void polling(String what, Duration limit, BooleanSupplier condition) {
        until(what, limit, () -> {
            boolean met = condition.getAsBoolean();
            if (!met) {
                LockSupport.parkNanos(POLL_NANOS);
            }
            return met;
        });
    }

    /** Calls until the server takes the call; fails after {@code limit}, and tells the last refusal. */
    public static void untilTaken(String what, Duration limit, Runnable call) {
        List<StatusRuntimeException> refusals = new ArrayList<>();
        try {
            polling(what, limit, () -> {
                try {
                    call.run();
                    return true;
                } catch (StatusRuntimeException e) {
                    refusals.clear();
                    refusals.add(e);
                    return false;
                }
            });
        } catch (AssertionError e) {
            refusals.forEach(e::addSuppressed);
            throw e;
        }
    }
}
