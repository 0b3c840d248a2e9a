/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The store's history as the watch engine reads it. Thread-safe, except for {@link #retainHistory}. */
public interface ChangeSource extends ChangeHistory {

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
     * Returns the encoded KeyValue that a change replaced, or null if the change created the key or the record is gone.
     * The record always exists for a change above the compacted revision; for older changes it exists until its segment
     * is merged.
     */
    byte @Nullable [] previous(Change change);

    /** Returns the length of {@link #previous} without reading the value, or -1 if that would be null. */
    int previousLength(Change change);

    /**
     * Retains the current history, including committed but unpublished changes, for readers that the next compaction
     * would overtake. Its disk space is not reclaimed until it is closed. Apply thread only.
     */
    RetainedHistory retainHistory();

    /** History retained from before a compaction. */
    interface RetainedHistory extends ChangeHistory, AutoCloseable {
        /** Releases the history. Reads in progress complete; later reads find every revision compacted. */
        @Override
        void close();
    }
}
