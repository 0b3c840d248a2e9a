/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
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
        StoreState state = store.state();
        // First the records, then the check: what compaction takes away later is still in the snapshot.
        RecordStore.Snapshot snapshot = state.records().snapshot();
        if (fromRevision < state.compactedRevision()) {
            return -1;
        }
        ReplacedRecords replaced = state.replacedRecords();
        return snapshot.scan(fromRevision, toRevision, record -> visitor.visit(new Change(record, replaced)));
    }

    @Override
    public long scanKeys(byte[] from, byte @Nullable [] end, long fromRevision, long toRevision, Visitor visitor) {
        StoreState state = store.state();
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
            snapshot = state.records().snapshot();
        } finally {
            state.lock().unlockRead(stamp);
        }
        return changes.show(snapshot, state.replacedRecords(), visitor);
    }

    @Override
    public @Nullable RevisionChanges revisions(long fromRevision, long toRevision) {
        StoreState state = store.state();
        RecordStore.Snapshot snapshot = state.records().snapshot();
        return fromRevision < state.compactedRevision()
                ? null
                : new StoredRevision(snapshot, state.replacedRecords(), fromRevision, toRevision);
    }

    @Override
    public ChangeHistory kept() {
        StoreState state = store.state();
        return new KeptHistory(
                state.records().snapshot(),
                state.replacedRecords(),
                state.compactedRevision(),
                state.batch().current().revision());
    }

    @Override
    public byte @Nullable [] previous(Change change) {
        return Objects.requireNonNull(change.replaced()).previous(change);
    }

    @Override
    public int previousLength(Change change) {
        return Objects.requireNonNull(change.replaced()).previousLength(change);
    }
}
