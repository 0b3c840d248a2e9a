/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.driver;

import java.util.concurrent.ThreadLocalRandom;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;

/** Seeds for randomized tests. Thread-safe. */
public final class Seeds {
    /** System property: a fixed seed, to reproduce a failure. */
    public static final String PROPERTY = "nightjar.seed";

    private Seeds() {}

    /** Returns the seed from {@value #PROPERTY}, or a random one. */
    public static long seed() {
        Long configured = Long.getLong(PROPERTY);
        return configured != null ? configured : ThreadLocalRandom.current().nextLong(1_000_000_000L);
    }

    /** Returns a generator whose sequence is determined by {@code seed} and {@code stream}. */
    public static RandomGenerator generator(long seed, long stream) {
        return RandomGeneratorFactory.of("L64X128MixRandom").create(seed * 1_000_003L + stream);
    }

    /** Returns the command that reruns a test with this seed, for failure messages. */
    public static String replayCommand(Class<?> test, long seed) {
        return "replay: JAVA_HOME=$(bash config/find-jdk) ./mvnw -pl verify -am test -Dsurefire.failIfNoSpecifiedTests=false -Dtest=%s -D%s=%d"
                .formatted(test.getSimpleName(), PROPERTY, seed);
    }
}
