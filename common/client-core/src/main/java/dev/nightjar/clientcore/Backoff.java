/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import java.util.Random;

/** Exponential backoff with jitter. Not thread-safe. */
public final class Backoff {
    private final long minMillis;
    private final long maxMillis;
    private long nextMillis;

    public Backoff(long minMillis, long maxMillis) {
        this.minMillis = minMillis;
        this.maxMillis = maxMillis;
        nextMillis = minMillis;
    }

    public long nextMillis(Random random) {
        long bound = nextMillis;
        nextMillis = Math.min(2 * bound, maxMillis);
        return random.nextLong(bound / 2, bound + 1);
    }

    public void reset() {
        nextMillis = minMillis;
    }
}
