/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import org.jspecify.annotations.Nullable;

/** An iterator over the changes of consecutive revisions, unaffected by later compactions. Not thread-safe. */
public interface RevisionChanges extends AutoCloseable {
    /** Returns the next change, or null at the end. */
    @Nullable
    Change next();

    /** Rewinds to the first change. */
    void restart();

    /** Returns the length of {@link #previous} without reading the value, or -1 if that would be null. */
    int previousLength(Change change);

    /** Like {@link ChangeSource#previous}, for the change last returned by {@link #next}. */
    byte @Nullable [] previous(Change change);

    /** Returns what this iterator keeps from being reclaimed. Thread-safe. */
    Retention retention();

    /** Releases the files. Idempotent. */
    @Override
    void close();
}
