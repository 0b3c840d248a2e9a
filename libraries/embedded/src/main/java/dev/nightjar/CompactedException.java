/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

/** The requested history has been compacted. Read the current state, and watch from the revision after that read. */
public final class CompactedException extends NightjarException {
    private final long compactRevision;

    /** Creates an exception with a message and the oldest available revision. */
    public CompactedException(String message, long compactRevision) {
        super(message, null);
        this.compactRevision = compactRevision;
    }

    /** Returns the oldest revision that was still available when the error occurred. */
    public long compactRevision() {
        return compactRevision;
    }
}
