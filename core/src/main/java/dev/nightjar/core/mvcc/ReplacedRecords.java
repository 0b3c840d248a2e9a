/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.StoredRecord;
import org.jspecify.annotations.Nullable;

/**
 * Finds the records that changes have replaced. A change names the place that its key's record had then; if that file
 * is gone, the record has moved, and the index knows where, unless compaction has forgotten it. Any thread.
 */
final class ReplacedRecords {
    private ReplacedRecords() {}

    /**
     * The record that a change replaced, null if there is none. The scope may be of a later state than the change, in
     * whose files the change's place means nothing.
     */
    static @Nullable StoredRecord find(ReadScope scope, Change change) {
        long hint = change.origin() == scope.state() ? change.previousPlace() : 0;
        return find(scope, change.key(), change.revision() - 1, hint);
    }

    /**
     * The record that a key has at a revision, null if there is none.
     *
     * @param hint where it was last known to be, 0 if unknown
     */
    static @Nullable StoredRecord find(ReadScope scope, byte[] key, long revision, long hint) {
        StoredRecord record = hint == 0 ? null : scope.snapshot().read(hint);
        if (record != null) {
            return record;
        }
        StoreState store = scope.state();
        long stamp = store.lock().readLock();
        try {
            long address = store.index().find(key, revision);
            return address == 0 ? null : scope.snapshot().read(address);
        } finally {
            store.lock().unlockRead(stamp);
        }
    }
}
