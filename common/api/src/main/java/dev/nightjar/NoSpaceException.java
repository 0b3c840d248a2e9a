/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

/**
 * The quota or the disk is full and the NOSPACE alarm is active, or the server has no memory for more keys or leases.
 * Reads, deletions and compaction still work.
 */
public final class NoSpaceException extends NightjarException {
    /** Creates an exception with a message. */
    public NoSpaceException(String message) {
        super(message, null);
    }
}
