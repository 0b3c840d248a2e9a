/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import org.jspecify.annotations.Nullable;

/**
 * The request did not complete: there is no leader, it timed out, the server is unreachable or overloaded, the store is
 * closed, or the calling thread was interrupted. It had no effect, <b>unless this is an
 * {@link OutcomeUnknownException}</b>.
 */
public sealed class UnavailableException extends NightjarException permits OutcomeUnknownException {
    /** Creates an exception with a message and an optional cause. */
    public UnavailableException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
