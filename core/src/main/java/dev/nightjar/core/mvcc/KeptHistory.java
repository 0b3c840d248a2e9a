/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import org.jspecify.annotations.Nullable;

/** The history as it was at one moment, whatever is compacted since. See {@link ChangeSource#kept}. */
record KeptHistory(
        RecordStore.Snapshot records, ReplacedRecords replaced, long compactedRevision, long publishedRevision)
        implements ChangeHistory {

    @Override
    public long scan(long fromRevision, long toRevision, Visitor visitor) {
        return fromRevision < compactedRevision
                ? -1
                : records.scan(fromRevision, toRevision, record -> visitor.visit(new Change(record, replaced)));
    }

    @Override
    public @Nullable RevisionChanges revisions(long fromRevision, long toRevision) {
        return fromRevision < compactedRevision
                ? null
                : new StoredRevision(records, replaced, fromRevision, toRevision);
    }
}
