/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import org.jspecify.annotations.Nullable;

/** The state that readers see: the index as it was at the published revision. Any thread. */
final class PublishedSource implements RangeReader.Source {

    private final StoreState store;
    private final ReadScope scope;

    PublishedSource(ReadScope scope) {
        this.store = scope.state();
        this.scope = scope;
    }

    @Override
    public RecordStore.Places addresses() {
        return scope.snapshot();
    }

    @Override
    public long newestRevision() {
        return store.publishedRevision();
    }

    @Override
    public int countNewest(byte[] from, byte @Nullable [] end) {
        UnpublishedCounts unpublished = store.unpublished();
        return unpublished.isLost() ? RangeWalk.UNKNOWN : store.index().count(from, end) - unpublished.sum(from, end);
    }

    @Override
    public RecordStore.Snapshot log() {
        return scope.snapshot();
    }
}
