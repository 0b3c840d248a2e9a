/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import org.jspecify.annotations.Nullable;

/** An iterator over the changes of consecutive revisions, unaffected by later compactions. Not thread-safe. */
public interface RevisionChanges extends PreviousValues, AutoCloseable {
    /** Returns the next change, or null at the end. */
    @Nullable
    Change next();

    /** Rewinds to the first change. */
    void restart();

    /** Returns what this iterator keeps from being reclaimed. Thread-safe. */
    Retention retention();

    /** Releases the files. Idempotent. */
    @Override
    void close();
}
