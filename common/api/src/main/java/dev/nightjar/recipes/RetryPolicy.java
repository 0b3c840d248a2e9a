/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.time.Duration;

/**
 * How a {@link WorkQueue} repeats an item whose handler has thrown. The delay doubles after each failure.
 *
 * @param maxAttempts the number of failures that make the item a dead letter; at least 1
 * @param firstDelay the delay after the first failure; not negative
 * @param maxDelay the longest delay; from {@code firstDelay} to {@link WorkQueue#MAX_DELAY}
 */
public record RetryPolicy(int maxAttempts, Duration firstDelay, Duration maxDelay) {
    /** Ten attempts, with delays from one second to five minutes. Together they span about eight minutes. */
    public static final RetryPolicy DEFAULT = new RetryPolicy(10, Duration.ofSeconds(1), Duration.ofMinutes(5));

    /**
     * Checks the components.
     *
     * @throws IllegalArgumentException if one is outside its limits
     */
    public RetryPolicy {
        if (maxAttempts < 1) {
            throw new IllegalArgumentException("expected at least one attempt, got " + maxAttempts);
        }
        if (firstDelay.isNegative()
                || firstDelay.compareTo(maxDelay) > 0
                || maxDelay.compareTo(WorkQueue.MAX_DELAY) > 0) {
            throw new IllegalArgumentException("expected 0 <= firstDelay <= maxDelay <= " + WorkQueue.MAX_DELAY
                    + ", got " + firstDelay + " and " + maxDelay);
        }
    }

    Duration delayAfter(int failures) {
        return Duration.ofNanos(
                (long) Math.min(Math.scalb((double) firstDelay.toNanos(), failures - 1), (double) maxDelay.toNanos()));
    }
}
