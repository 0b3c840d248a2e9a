/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;

/** A manually advanced clock. Not thread-safe. */
final class ManualClock implements InstantSource {
    private Instant now = Instant.ofEpochSecond(1_800_000_000);

    void advance(Duration by) {
        now = now.plus(by);
    }

    @Override
    public Instant instant() {
        return now;
    }

    /** Has an arbitrary origin and can be negative, like {@link System#nanoTime}. */
    long nanoTime() {
        return Duration.between(Instant.ofEpochSecond(1_800_000_100), now).toNanos();
    }
}
