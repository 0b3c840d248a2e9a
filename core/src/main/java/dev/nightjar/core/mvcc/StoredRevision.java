/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.StoredRecord;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Reads revisions from the records of one snapshot, and what they replaced as far as that has not moved before. */
final class StoredRevision implements RevisionChanges {
    private final RecordStore.Snapshot snapshot;
    private final ReadScope scope;
    private final long fromRevision;
    private final long toRevision;
    private RecordStore.Cursor cursor;

    private StoredRevision(ReadScope scope, RecordStore.Snapshot snapshot, long fromRevision, long toRevision) {
        this.snapshot = snapshot;
        this.scope = scope;
        this.fromRevision = fromRevision;
        this.toRevision = toRevision;
        cursor = snapshot.cursor(fromRevision, toRevision);
    }

    /** Takes its own references to a snapshot of the scope; returns null if the scope is closed. */
    static @Nullable StoredRevision tryOpen(
            ReadScope scope, RecordStore.Snapshot snapshot, long fromRevision, long toRevision) {
        ReadScope own = scope.tryShare();
        return own == null ? null : new StoredRevision(own, snapshot, fromRevision, toRevision);
    }

    @Override
    public @Nullable Change next() {
        StoredRecord record = cursor.next();
        return record == null ? null : new Change(record, scope);
    }

    @Override
    public void restart() {
        cursor = snapshot.cursor(fromRevision, toRevision);
    }

    @Override
    public int previousLength(Change change) {
        return readPrevious(change, record -> record == null ? -1 : record.bodyLength());
    }

    @Override
    public byte @Nullable [] previous(Change change) {
        return readPrevious(change, record -> record == null ? null : record.body());
    }

    private <T extends @Nullable Object> T readPrevious(Change change, Function<@Nullable StoredRecord, T> read) {
        if (change.previousPlace() == 0) {
            return read.apply(null);
        }
        StoredRecord record = snapshot.read(change.previousPlace());
        if (record != null) {
            return read.apply(record);
        }
        // A scope of its own, so that a long response does not accumulate newer snapshots.
        try (ReadScope lookup = ReadScope.open(scope.state())) {
            return read.apply(ReplacedRecords.find(lookup, change));
        }
    }

    @Override
    public void close() {
        scope.close();
    }
}
