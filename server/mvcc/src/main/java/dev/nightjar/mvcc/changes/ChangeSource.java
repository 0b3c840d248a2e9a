/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.changes;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The store's history as the watch engine reads it. Thread-safe, except for {@link #retainHistory}. */
public interface ChangeSource extends ChangeHistory, PreviousValues {

    /**
     * Returns whether a restore has bumped the revision, which it does to make the watchers of other histories reload.
     */
    boolean isRaised();

    /**
     * Like {@link #scan}, but finds the changes of key ranges through the index, so the cost does not depend on writes
     * to other keys. Holds the index's read lock for some tens of microseconds.
     *
     * @param ranges must not overlap
     * @return the same as {@link #scan}, or {@link #TOO_MANY_CHANGES} if the ranges together have too many keys or
     *     changes, in which case nothing was visited
     */
    long scanKeys(List<Bounds> ranges, long fromRevision, long toRevision, Visitor visitor);

    /**
     * A range of keys for {@link #scanKeys}.
     *
     * @param from first key, inclusive
     * @param end last key, exclusive; null for no upper bound
     */
    record Bounds(byte[] from, byte @Nullable [] end) {}

    /** Result of {@link #scanKeys} when the caller must fall back to {@link #scan}. */
    long TOO_MANY_CHANGES = -2;

    /**
     * Retains the current history, including committed but unpublished changes, for readers that the next compaction
     * would overtake. Its disk space is not reclaimed until it is closed. Apply thread only.
     */
    RetainedHistory retainHistory();

    /** History retained from before a compaction. It lacks the previous values that an earlier merge has moved. */
    interface RetainedHistory extends ChangeHistory, PreviousValues, AutoCloseable {
        /** Returns the size of the deleted files that it keeps on disk. */
        long deletedBytes();

        /** Releases the history. Reads in progress complete; later reads find every revision compacted. */
        @Override
        void close();
    }
}
