/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import org.jspecify.annotations.Nullable;

/** The server failed to start. No part of it is left running. */
public final class StartException extends NightjarException {
    /** Creates an exception with a message and an optional cause. */
    public StartException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
