/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.StoredRecord;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The changes that a store holds, as watchers read them. Any thread, but for {@link #kept}. Each call looks at one state
 * of the store, the newest; a change knows itself where its previous value is.
 */
final class StoreChanges implements ChangeSource {
    private final MvccStore store;

    StoreChanges(MvccStore store) {
        this.store = store;
    }

    @Override
    public long publishedRevision() {
        return store.publishedRevision();
    }

    @Override
    public long compactedRevision() {
        return store.compactedRevision();
    }

    @Override
    public long scan(long fromRevision, long toRevision, Visitor visitor) {
        try (ReadScope scope = store.openScope()) {
            // First the records, then the check: what compaction takes away later is still in the snapshot.
            RecordStore.Snapshot snapshot = scope.snapshot();
            if (fromRevision < scope.state().compactedRevision()) {
                return -1;
            }
            return snapshot.scan(fromRevision, toRevision, record -> visitor.visit(new Change(record, scope)));
        }
    }

    @Override
    public long scanKeys(byte[] from, byte @Nullable [] end, long fromRevision, long toRevision, Visitor visitor) {
        try (ReadScope scope = store.openScope()) {
            StoreState state = scope.state();
            KeyChanges changes = new KeyChanges(from, end, fromRevision, toRevision);
            RecordStore.Snapshot snapshot;
            long stamp = state.lock().readLock();
            try {
                if (fromRevision < state.compactedRevision()) {
                    return -1;
                }
                if (!changes.find(state.index())) {
                    return MANY;
                }
                snapshot = scope.snapshot();
            } finally {
                state.lock().unlockRead(stamp);
            }
            return changes.show(snapshot, scope, visitor);
        }
    }

    @Override
    public @Nullable RevisionChanges revisions(long fromRevision, long toRevision) {
        try (ReadScope scope = store.openScope()) {
            RecordStore.Snapshot snapshot = scope.snapshot();
            return fromRevision < scope.state().compactedRevision()
                    ? null
                    : StoredRevision.tryOpen(scope, snapshot, fromRevision, toRevision);
        }
    }

    @Override
    public Kept kept() {
        ReadScope scope = store.openScope();
        StoreState state = scope.state();
        return new KeptHistory(
                scope,
                scope.snapshot(),
                state.compactedRevision(),
                state.batch().current().revision());
    }

    @Override
    public byte @Nullable [] previous(Change change) {
        byte[] cached = change.cachedPrevious();
        if (cached != null || change.previousPlace() == 0) {
            return cached;
        }
        try (ReadScope scope = openScope(change)) {
            StoredRecord record = ReplacedRecords.find(scope, change);
            return record == null ? null : record.body();
        }
    }

    @Override
    public int previousLength(Change change) {
        if (change.previousPlace() == 0) {
            return -1;
        }
        try (ReadScope scope = openScope(change)) {
            StoredRecord record = ReplacedRecords.find(scope, change);
            return record == null ? -1 : record.bodyLength();
        }
    }

    /** A change can outlive its state. The snapshot that replaced the state has the same history. */
    private ReadScope openScope(Change change) {
        ReadScope origin = ReadScope.tryOpen(Objects.requireNonNull(change.origin()));
        return origin == null ? store.openScope() : origin;
    }
}
