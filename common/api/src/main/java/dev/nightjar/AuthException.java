/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

/**
 * Authentication is enabled, and the credentials are missing or wrong, or the user lacks a permission.
 */
public final class AuthException extends NightjarException {
    /** Creates an exception with a message. */
    public AuthException(String message) {
        super(message, null);
    }
}
