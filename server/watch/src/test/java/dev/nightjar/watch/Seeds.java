/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import java.util.stream.LongStream;

/** Seeds for randomized tests. */
public final class Seeds {
    static final String PROPERTY = "nightjar.seed";

    private Seeds() {}

    /** Returns {@code count} consecutive seeds, starting at {@code nightjar.seed} or else at 1. */
    public static long[] some(int count) {
        return LongStream.iterate(Long.getLong(PROPERTY, 1), seed -> seed + 1)
                .limit(count)
                .toArray();
    }

    /** Wraps a failure with the command that reproduces it. */
    public static AssertionError failed(long seed, String test, Throwable cause) {
        return new AssertionError(
                "seed " + seed
                        + "; reproduce with: JAVA_HOME=$(bash build-support/find-jdk) ./mvnw -pl server/watch -am test"
                        + " -Dsurefire.failIfNoSpecifiedTests=false -Dtest=" + test + " -D" + PROPERTY + "=" + seed,
                cause);
    }
}
