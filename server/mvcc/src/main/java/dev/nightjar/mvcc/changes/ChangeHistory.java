/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.changes;

import org.jspecify.annotations.Nullable;

/** The store's changes in revision order. Thread-safe. */
public interface ChangeHistory {

    /** Result of {@link #scan} when its first revision has been compacted. */
    long COMPACTED = -1;

    /** Returns the newest readable revision. Never decreases. */
    long publishedRevision();

    /** Returns the revision of the last compaction, or -1 if there was none. */
    long compactedRevision();

    /**
     * Visits the changes with {@code fromRevision <= revision <= toRevision}, ordered by revision and sub-revision.
     * Does not block writes.
     *
     * @param toRevision must not exceed the published revision
     * @return {@code toRevision + 1} if all changes were visited, the revision of the change at which the visitor
     *     stopped, or {@link #COMPACTED}
     */
    long scan(long fromRevision, long toRevision, Visitor visitor);

    /**
     * Opens an iterator over the changes with {@code fromRevision <= revision <= toRevision}. The caller must close it.
     *
     * @param toRevision must not exceed the published revision
     * @return null if {@code fromRevision} has been compacted
     */
    @Nullable
    RevisionChanges revisions(long fromRevision, long toRevision);

    /** Receives the changes of a scan. */
    @FunctionalInterface
    interface Visitor {
        /** Returns false to stop the scan; the change then counts as not visited. */
        boolean visit(Change change);
    }
}
