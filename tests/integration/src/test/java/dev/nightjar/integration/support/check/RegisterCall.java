/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import org.jspecify.annotations.Nullable;

/**
 * A client call on a single key, which is modeled as a register with an optional value.
 *
 * @param beginNanos when the request was sent
 * @param endNanos when the response was received, or {@link #NEVER} if there was none; such a call may have taken
 *     effect at any time after it was sent, or not at all
 */
public record RegisterCall(long beginNanos, long endNanos, Action action) {
    public static final long NEVER = Long.MAX_VALUE;

    /** The request and, if there was a response, its result. */
    public sealed interface Action {
        /** A read, whose result is null if the key did not exist. */
        record Read(@Nullable String observed) implements Action {}

        /** A write; a null value deletes the key. */
        record Write(@Nullable String value) implements Action {}

        /** A compare-and-swap that succeeded, or whose outcome is unknown. */
        record Swap(@Nullable String expected, String value) implements Action {}

        /** A compare-and-swap that failed because the register held another value. */
        record FailedSwap(
                @Nullable String expected, @Nullable String observed) implements Action {}
    }

    /** Returns a call that received no response. */
    public static RegisterCall withoutResponse(long beginNanos, Action action) {
        return new RegisterCall(beginNanos, NEVER, action);
    }

    boolean hasResponse() {
        return endNanos != NEVER;
    }
}
