/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.scenario;

import java.time.Duration;

/** How large and how long scenarios are. */
public enum Scale {
    /** Shows that scenarios work, in about a second each. The figures mean nothing. */
    QUICK,
    DEFAULT,
    /** The default, with the largest sizes added. */
    FULL;

    /** Returns the argument for this scale. */
    public <T> T pick(T quick, T standard, T full) {
        return switch (this) {
            case QUICK -> quick;
            case DEFAULT -> standard;
            case FULL -> full;
        };
    }

    /** Returns {@code quick} for the quick scale, and otherwise {@code standard}. */
    public <T> T pick(T quick, T standard) {
        return pick(quick, standard, standard);
    }

    /** Returns the length of a measured interval. */
    public Duration window() {
        return pick(Duration.ofMillis(200), Duration.ofSeconds(3));
    }

    /** Returns how long a server is under load before it counts as warm. */
    public Duration warmUp() {
        return pick(Duration.ofMillis(300), Duration.ofSeconds(10));
    }

    /** Returns the length of a measured interval in a scenario of the steady state. */
    public Duration minute() {
        return pick(Duration.ofMillis(200), Duration.ofMinutes(1));
    }
}
