/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import java.util.Random;

/** Seeds for randomized tests. */
public final class Seeds {
    static final String PROPERTY = "nightjar.seed";

    private Seeds() {}

    /** Returns the seed in {@code nightjar.seed} if set, otherwise {@code count} seeds of which half are fixed. */
    public static long[] some(int count) {
        Long given = Long.getLong(PROPERTY);
        if (given != null) {
            return new long[] {given};
        }
        long[] seeds = new long[count];
        Random fresh = new Random();
        for (int i = 0; i < count; i++) {
            seeds[i] = i < count / 2 ? i : fresh.nextLong();
        }
        return seeds;
    }

    /** Wraps a failure with the command that reproduces it. */
    public static AssertionError failed(long seed, String test, Throwable cause) {
        return new AssertionError(
                "seed " + seed + "; reproduce with: JAVA_HOME=$(bash config/find-jdk) ./mvnw -pl core -am test"
                        + " -Dsurefire.failIfNoSpecifiedTests=false -Dtest=" + test + " -D" + PROPERTY + "=" + seed,
                cause);
    }
}
