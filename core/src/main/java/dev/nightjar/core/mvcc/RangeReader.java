/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.mvcc.ReadView.ChangedKeys;
import dev.nightjar.core.storage.RecordStore;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Answers one range query with objects, for answers that are small: one key is looked up, and of a range what a {@link
 * RangeCursor} finds is taken. Any thread, one instance a query.
 */
final class RangeReader {

    private final StoreState store;
    private final Source source;
    private final RangeQuery query;

    /** What a query sees of the store: the published state, or a transaction's own. Called under the read lock. */
    interface Source {
        RecordStore.Places addresses();

        /** The newest revision that the reader may see. */
        long newestRevision();

        /** Number of keys in a range at the newest revision; {@link RangeWalk#UNKNOWN} if only a walk can tell. */
        int countNewest(byte[] from, byte @Nullable [] end);

        /** The log up to the newest revision, null if the newest changes are not in it yet. */
        RecordStore.@Nullable Snapshot log();

        /** Whether what is visible at a revision is kept, though compaction may have passed it. */
        default boolean keeps(long revision) {
            return false;
        }

        /** Keys that are read at the revision after the one that is asked for, null if none are. */
        default @Nullable ChangedKeys changed() {
            return null;
        }
    }

    RangeReader(StoreState store, Source source, RangeQuery query) {
        this.store = store;
        this.source = source;
        this.query = query;
    }

    RangeResult read() {
        return query.isSingleKey() ? readOne() : readRange();
    }

    private RangeResult readOne() {
        RecordStore.Places addresses;
        long revision;
        long address;
        long stamp = store.lock().readLock();
        try {
            addresses = source.addresses();
            revision = RangeWalk.resolveRevision(store, source, query);
            address = store.index().find(query.key(), revision);
        } finally {
            store.lock().unlockRead(stamp);
        }
        if (address == 0) {
            return new RangeResult(revision, 0, false, List.of());
        }
        if (query.countOnly()) {
            return new RangeResult(revision, 1, false, List.of());
        }
        KvView view = view(addresses, address);
        return new RangeResult(revision, 1, false, query.filter().accepts(view) ? List.of(view) : List.of());
    }

    /** Shows the keys found, in their order and neither filtered nor cut, until the visitor returns false. */
    void walk(Predicate<KvView> visitor) {
        if (query.isSingleKey()) {
            for (KvView kv : readOne().kvs()) {
                var _ = visitor.test(kv);
            }
            return;
        }
        new RangeWalk(store, source, query).withoutCount().run(Long.MAX_VALUE, (scan, addresses) -> {
            for (int i = 0; i < scan.size(); i++) {
                if (!visitor.test(view(addresses, scan.address(i)))) {
                    return false;
                }
            }
            return true;
        });
    }

    /** The records belong to the source's scope, so they outlive the cursor. */
    private RangeResult readRange() {
        try (RangeCursor cursor =
                new RangeCursor(ReadScope.open(store), source, query).measure(ResponseBudget.UNLIMITED)) {
            return new RangeResult(cursor.revision(), cursor.count(), cursor.more(), cursor.views());
        }
    }

    static KvView view(RecordStore.Places addresses, long address) {
        return new KvView(RangeWalk.record(addresses, address));
    }
}
