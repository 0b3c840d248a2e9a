/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

/**
 * The lease has expired, was revoked, or never existed.
 */
public final class LeaseNotFoundException extends NightjarException {
    /** Creates an exception with a message. */
    public LeaseNotFoundException(String message) {
        super(message, null);
    }
}
