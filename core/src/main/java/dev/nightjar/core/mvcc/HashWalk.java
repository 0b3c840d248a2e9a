/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;

/** One walk over the history that digests it as etcd does, in steps. One thread. */
final class HashWalk {

    /** Bytes that one step reads, about a millisecond of work; a large value may come on top. */
    static final long STEP_BYTES = 1 << 20;

    private final KeptChanges changes;
    private final RecordDigest digest = new RecordDigest();

    /** For the parameters see {@link KeptChanges}. */
    HashWalk(StoreState store, RecordStore.Cursor changes, long bound, long keptAt) {
        this.changes = new KeptChanges(store, changes, bound, keptAt, false);
    }

    /** The digest of what has been seen. */
    int value() {
        return digest.value();
    }

    /**
     * Goes on by a step and tells whether there is more.
     *
     * @param maxRecords after so many the step ends, if not before; at most {@link KeptChanges#MAX_BATCH_RECORDS} come
     *     on top
     */
    boolean step(long maxRecords) {
        long endBytes = changes.scannedBytes() + STEP_BYTES;
        long before = changes.scannedRecords();
        while (!changes.isDone()
                && changes.scannedBytes() < endBytes
                && changes.scannedRecords() - before < maxRecords) {
            changes.next().forEach(digest::add);
        }
        return !changes.isDone();
    }
}
