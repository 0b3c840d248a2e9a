/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

/**
 * The request was rejected and had no effect: for example an empty key, a request above the size limit, a transaction
 * that writes a key twice, or a revision in the future.
 */
public final class InvalidRequestException extends NightjarException {
    /** Creates an exception with a message. */
    public InvalidRequestException(String message) {
        super(message, null);
    }
}
