/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import org.jspecify.annotations.Nullable;

/**
 * The history as it was at one moment, whatever is compacted since. See {@link ChangeSource#kept}. Each read holds its
 * own references, so the history can be closed while another thread scans it.
 */
record KeptHistory(ReadScope scope, RecordStore.Snapshot records, long firstRevision, long publishedRevision)
        implements ChangeSource.Kept {
    @Override
    public long compactedRevision() {
        return scope.isClosed() ? Long.MAX_VALUE : firstRevision;
    }

    @Override
    public long scan(long fromRevision, long toRevision, Visitor visitor) {
        try (ReadScope own = scope.tryShare()) {
            if (own == null || fromRevision < firstRevision) {
                return -1;
            }
            return records.scan(fromRevision, toRevision, record -> visitor.visit(new Change(record, own)));
        }
    }

    @Override
    public @Nullable RevisionChanges revisions(long fromRevision, long toRevision) {
        return fromRevision < firstRevision ? null : StoredRevision.tryOpen(scope, records, fromRevision, toRevision);
    }

    @Override
    public void close() {
        scope.close();
    }
}
