/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import org.jspecify.annotations.Nullable;

/** The changes of the store in order. All methods may be called from any thread. */
public interface ChangeHistory {

    /** Every change at or below it is readable; never goes down. */
    long publishedRevision();

    /** The argument of the last accepted compaction, -1 if there was none. */
    long compactedRevision();

    /**
     * Shows the changes with {@code fromRevision <= revision <= toRevision} in order of revision and, within one, of
     * execution. Takes no lock that a write needs.
     *
     * @param toRevision not above the published revision
     * @return the first revision not shown completely: {@code toRevision + 1} if all were shown, else that of the
     *     change at which the visitor stopped; {@code -1} if history at {@code fromRevision} is gone (compacted)
     */
    long scan(long fromRevision, long toRevision, Visitor visitor);

    /**
     * The changes with {@code fromRevision <= revision <= toRevision}, for a reader that may pause; to be closed.
     *
     * @param toRevision not above the published revision
     * @return null if history at {@code fromRevision} is gone (compacted)
     */
    @Nullable
    RevisionChanges revisions(long fromRevision, long toRevision);

    /** Sees one change after the other. */
    @FunctionalInterface
    interface Visitor {
        /** Returns false to stop before this change: it counts as not shown. */
        boolean visit(Change change);
    }
}
