/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.mvcc.index.KeyBytes;
import dev.nightjar.core.mvcc.index.KeyScan;

/** What reads will come to, told before they are made. Any thread. */
public final class ReadEstimate {

    /** An estimate runs on an event loop, so it gives up after skipping this many deleted keys. */
    private static final int MAX_SKIPPED_ENTRIES = 4096;

    private final MvccStore store;

    public ReadEstimate(MvccStore store) {
        this.store = store;
    }

    /**
     * Bytes of the newest values of one key, or of the first keys of a range up to a small limit; 0 if the query cannot
     * be answered, {@link Integer#MAX_VALUE} if they are behind too many deleted keys.
     */
    public long heldBytes(RangeQuery query) {
        if (query.isSingleKey()) {
            return store.range(
                    RangeQuery.of(query.key()),
                    found -> found.kvs().isEmpty() ? 0 : found.kvs().getFirst().encodedLength());
        }
        if (countEntries(query, query.limit() + 1, MAX_SKIPPED_ENTRIES) > MAX_SKIPPED_ENTRIES) {
            return Integer.MAX_VALUE;
        }
        RangeQuery first = query.atRevision(0).withSort(RangeQuery.SortTarget.KEY, RangeQuery.SortOrder.NONE);
        try (RangeCursor some = store.piece(first, Long.MAX_VALUE, false)) {
            return some.bytes();
        }
    }

    /**
     * Returns the number of index entries that a scan of the range visits, including deleted keys that have not been
     * compacted. Stops soon after the count exceeds {@code enough}.
     */
    public long indexEntries(RangeQuery query, long enough) {
        return countEntries(query, Long.MAX_VALUE, enough);
    }

    /** Stops at the end of the chunk in which {@code keys} existing keys or over {@code enough} entries are seen. */
    private long countEntries(RangeQuery query, long keys, long enough) {
        try (ReadScope scope = store.openScope()) {
            byte[] end = KeyBytes.upperBound(query.key(), query.end());
            KeyScan scan = new KeyScan(scope.index(), query.key(), end, scope.newestRevision(), 0);
            while (!scan.isDone() && scan.count() < keys && scan.visitedEntries() <= enough) {
                scan.lockAndReadChunk();
            }
            return scan.visitedEntries();
        }
    }

    /** Memory that {@link MvccStore#cursor} takes of its budget: for an answer in another order than that of keys. */
    public long sortBytes(RangeQuery query) {
        if (query.countOnly() || query.isInKeyOrder() || query.isSingleKey()) {
            return 0;
        }
        long limit = query.limit();
        long keys = limit > 0 && limit < Integer.MAX_VALUE ? 2 * limit : Long.MAX_VALUE;
        if (store.canCountWithoutScan()) {
            keys = Math.min(
                    keys, store.range(query.atRevision(0).withCountOnly()).count());
        }
        return Math.min(keys, Integer.MAX_VALUE) * RangeCursor.SORT_ENTRY_BYTES;
    }
}
