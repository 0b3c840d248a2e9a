/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import org.jspecify.annotations.Nullable;

/**
 * A write was sent, but its result did not arrive. It may have been applied, or may still be. Repeat it only if
 * applying it twice is harmless, as it is in a transaction with {@link Compare#unchanged}.
 */
public final class OutcomeUnknownException extends UnavailableException {
    /** Creates an exception with a message and an optional cause. */
    public OutcomeUnknownException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
