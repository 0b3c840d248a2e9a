/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import org.jspecify.annotations.Nullable;

/**
 * The base class of all errors of this library. For a failed request the message is the one that an etcd client gets.
 * Thrown directly for internal errors and corrupt data.
 */
public class NightjarException extends RuntimeException {
    /** Creates an exception with a message and an optional cause. */
    public NightjarException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
