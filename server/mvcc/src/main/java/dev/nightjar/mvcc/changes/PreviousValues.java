/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.changes;

import org.jspecify.annotations.Nullable;

/** Finds the key-values that changes have replaced. */
public interface PreviousValues {
    /**
     * Returns the encoded KeyValue that a change replaced, or null if the change created the key or the record is gone.
     * The record always exists for a change above the compacted revision; for older changes it exists until its segment
     * is merged.
     */
    byte @Nullable [] previous(Change change);

    /** Returns the length of {@link #previous} without reading the value, or -1 if that would be null. */
    int previousLength(Change change);
}
