/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.NightjarException;

/** The {@link Session} was lost or closed before a lock or leadership was acquired. Try again with a new one. */
public final class SessionLostException extends NightjarException {
    /** Creates an exception with a message. */
    public SessionLostException(String message) {
        super(message, null);
    }
}
