/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import org.jspecify.annotations.Nullable;

/**
 * The base class of all exceptions of this library. For a failed request, the message is the error text that an etcd
 * client would receive. Thrown directly for internal errors and corrupt data.
 */
public class NightjarException extends RuntimeException {
    /** Creates an exception with a message and an optional cause. */
    public NightjarException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
