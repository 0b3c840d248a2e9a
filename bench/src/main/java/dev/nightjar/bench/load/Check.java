/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.load;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;

/** Checks of responses and events. A failed check fails the scenario, and with it the run. */
public final class Check {
    private Check() {}

    /** Thrown if a server's response is wrong. */
    public static final class FailedException extends RuntimeException {
        public FailedException(String message) {
            super("check failed: " + message);
        }
    }

    public static void that(boolean condition, String expectation) {
        if (!condition) {
            throw new FailedException(expectation);
        }
    }

    public static void equal(String what, long expected, long actual) {
        if (actual != expected) {
            throw new FailedException(what + " is " + actual + ", expected " + expected);
        }
    }

    public static void equal(String what, ByteString expected, ByteString actual) {
        if (!actual.equals(expected)) {
            throw new FailedException(what + " is \"" + TextFormat.escapeBytes(actual) + "\", expected \""
                    + TextFormat.escapeBytes(expected) + "\"");
        }
    }

    public static void atLeast(String what, long minimum, long actual) {
        if (actual < minimum) {
            throw new FailedException(what + " is " + actual + ", expected at least " + minimum);
        }
    }
}
