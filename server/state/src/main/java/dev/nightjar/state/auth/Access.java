/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.auth;

/** The kind of access to keys that a request needs. */
public enum Access {
    READ,
    WRITE
}
