/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

/**
 * The requested history is gone: it has been compacted, or the cluster was restored while a watch was open. Read the
 * current state, and watch from the revision after that read.
 */
public final class CompactedException extends NightjarException {
    private final long compactRevision;

    /** Creates an exception with a message and the oldest available revision. */
    public CompactedException(String message, long compactRevision) {
        super(message, null);
        this.compactRevision = compactRevision;
    }

    /**
     * Returns the oldest revision that was still available when the error occurred, or 0 if it is unknown. A remote
     * server reports it only to watches and to {@link Store#revisionAt}.
     */
    public long compactRevision() {
        return compactRevision;
    }
}
