/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;

/** Seeds for randomized tests. Thread-safe. */
public final class Seeds {
    /** System property: another seed, for a soak run or to reproduce its failure. */
    public static final String PROPERTY = "nightjar.seed";

    private Seeds() {}

    /** Returns the seed from {@value #PROPERTY}, or 1, so that every build tests the same inputs. */
    public static long seed() {
        return seed(1);
    }

    /** Like {@link #seed()}, for a test whose seed selects what the gate should cover. */
    public static long seed(long defaultSeed) {
        return Long.getLong(PROPERTY, defaultSeed);
    }

    /** Returns a generator whose sequence is determined by {@code seed} and {@code stream}. */
    public static RandomGenerator generator(long seed, long stream) {
        return RandomGeneratorFactory.of("L64X128MixRandom").create(seed * 1_000_003L + stream);
    }

    /** Returns the command that reruns a test with this seed, for failure messages. */
    public static String replayCommand(Class<?> test, long seed) {
        return "replay: ./check --test %s -D%s=%d".formatted(test.getSimpleName(), PROPERTY, seed)
                + (Boolean.getBoolean("nightjar.fullSize") ? " -Dnightjar.fullSize=true" : "");
    }
}
