/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.testing;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;

/** Waits for a state that no event announces. */
public final class Polling {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Duration INTERVAL = Duration.ofMillis(2);

    private Polling() {}

    /** Waits for a condition that may send requests, and so polls less often. */
    public static void await(BooleanSupplier condition) {
        await().pollInterval(Duration.ofMillis(10)).until(condition::getAsBoolean);
    }

    /** Returns a wait that polls on the calling thread, starting at once. */
    public static ConditionFactory await() {
        return Awaitility.await()
                .pollInSameThread()
                .dontCatchUncaughtExceptions()
                .pollDelay(Duration.ZERO)
                .pollInterval(INTERVAL)
                .atMost(TIMEOUT);
    }
}
