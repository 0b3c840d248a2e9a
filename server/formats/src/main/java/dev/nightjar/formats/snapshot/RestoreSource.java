/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import dev.nightjar.mvcc.storage.RecordStore;
import java.io.IOException;

/** The content of a new store. Not thread-safe. The two steps run once, in order. */
public interface RestoreSource {
    /**
     * Writes all changes.
     *
     * @param target an empty store, which this method closes
     * @param revisionBump if positive, the amount to add to the revision; all earlier revisions are then marked as
     *     compacted
     */
    void writeHistory(RecordStore target, long revisionBump) throws IOException;

    /** Writes everything but the history, after that store has been opened. */
    void writeMetadata(StoreRestore.RestoredState target) throws IOException;

    /** Returns whether another tool has just bumped the revision. Known once the history is written. */
    default boolean hasUnusedBump() {
        return false;
    }
}
