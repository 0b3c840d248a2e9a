/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import org.jspecify.annotations.Nullable;

/**
 * The request did not complete: there is no leader, it timed out, the server is overloaded or has stopped, or the
 * calling thread was interrupted. <b>A write may or may not have been applied.</b>
 */
public final class UnavailableException extends NightjarException {
    /** Creates an exception with a message and an optional cause. */
    public UnavailableException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
