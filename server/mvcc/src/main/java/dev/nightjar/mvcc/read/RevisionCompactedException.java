/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.read;

/** Thrown when the requested revision has been compacted. */
public final class RevisionCompactedException extends RuntimeException {
    private static final long serialVersionUID = 1L;
    private final long compactedRevision;

    public RevisionCompactedException(long compactedRevision) {
        super("mvcc: required revision has been compacted", null, false, false);
        this.compactedRevision = compactedRevision;
    }

    /** Returns the compacted revision at the time of the request. */
    public long compactedRevision() {
        return compactedRevision;
    }
}
