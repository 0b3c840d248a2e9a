/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.StoredRecord;
import org.jspecify.annotations.Nullable;

/** Reads revisions from the records of one snapshot, and what they replaced as far as that has not moved before. */
final class StoredRevision implements RevisionChanges {
    private final RecordStore.Snapshot snapshot;
    private final ReplacedRecords replaced;
    private final long fromRevision;
    private final long toRevision;
    private RecordStore.Cursor cursor;

    StoredRevision(RecordStore.Snapshot snapshot, ReplacedRecords replaced, long fromRevision, long toRevision) {
        this.snapshot = snapshot;
        this.replaced = replaced;
        this.fromRevision = fromRevision;
        this.toRevision = toRevision;
        cursor = snapshot.cursor(fromRevision, toRevision);
    }

    @Override
    public @Nullable Change next() {
        StoredRecord record = cursor.next();
        return record == null ? null : new Change(record, replaced);
    }

    @Override
    public void restart() {
        cursor = snapshot.cursor(fromRevision, toRevision);
    }

    @Override
    public int previousLength(Change change) {
        StoredRecord record = before(change);
        return record == null ? -1 : record.bodyLength();
    }

    @Override
    public byte @Nullable [] previous(Change change) {
        StoredRecord record = before(change);
        return record == null ? null : record.body();
    }

    private @Nullable StoredRecord before(Change change) {
        if (change.previousPlace() == 0) {
            return null;
        }
        StoredRecord record = snapshot.read(change.previousPlace());
        return record != null ? record : replaced.find(change.key(), change.revision() - 1, change.previousPlace());
    }
}
