/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.changes;

import dev.nightjar.mvcc.read.Retention;
import org.jspecify.annotations.Nullable;

/**
 * An iterator over the changes of consecutive revisions, unaffected by later compactions. It provides the previous
 * value of the change that it returned last. A previous value that it has found once is still available after
 * {@link #restart}. Not thread-safe.
 */
public interface RevisionChanges extends PreviousValues, AutoCloseable {
    /** Returns the next change, or null at the end. */
    @Nullable
    Change next();

    /** Rewinds to the first change, to read the same changes and previous values again. */
    void restart();

    /** Returns the heap taken by the addresses of previous values that a segment merge had moved. */
    default long addressBytes() {
        return 0;
    }

    /** Frees the {@link #addressBytes} for good. A compaction can then remove those previous values. */
    default void dropAddresses() {}

    /** Returns what this iterator keeps from being reclaimed. Thread-safe. */
    Retention retention();

    /** Releases the files. Idempotent. */
    @Override
    void close();
}
