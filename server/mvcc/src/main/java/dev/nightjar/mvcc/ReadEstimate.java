/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.fs.DiskReads;
import dev.nightjar.mvcc.index.KeyBytes;
import dev.nightjar.mvcc.index.KeyScan;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.ReadScope;

/** Estimates the cost of reads before they are admitted. Thread-safe. */
public final class ReadEstimate {

    /** An estimate runs on an event loop, so it gives up after skipping this many deleted keys. */
    private static final int MAX_SKIPPED_ENTRIES = 4096;

    private final StoreReader store;

    public ReadEstimate(StoreReader store) {
        this.store = store;
    }

    /**
     * Returns the encoded size of the newest value of one key, or of the first keys of a range up to a small limit.
     * Returns {@link Integer#MAX_VALUE} if too many deleted keys precede them, or if a size is only on disk.
     */
    public long valueBytes(RangeQuery query) {
        if (query.isSingleKey()) {
            return chunkBytes(RangeQuery.of(query.key()).withLimit(1));
        }
        if (countEntries(query, query.limit() + 1, MAX_SKIPPED_ENTRIES) > MAX_SKIPPED_ENTRIES) {
            return Integer.MAX_VALUE;
        }
        return chunkBytes(query.atRevision(0).withSort(RangeQuery.SortTarget.KEY, RangeQuery.SortOrder.NONE));
    }

    /** The index has the length of most records. */
    private long chunkBytes(RangeQuery query) {
        return DiskReads.ifCached(
                () -> {
                    try (RangeCursor cursor = store.chunkCursor(query, Long.MAX_VALUE, false)) {
                        return cursor.bytes();
                    }
                },
                () -> (long) Integer.MAX_VALUE);
    }

    /**
     * Returns the number of index entries that a scan of the range visits, including deleted keys that have not been
     * compacted. Stops soon after the count exceeds {@code maxEntries}.
     */
    public long indexEntries(RangeQuery query, long maxEntries) {
        return countEntries(query, Long.MAX_VALUE, maxEntries);
    }

    /**
     * Stops after the chunk in which {@code maxKeys} live keys or more than {@code maxEntries} entries have been seen.
     */
    private long countEntries(RangeQuery query, long maxKeys, long maxEntries) {
        try (ReadScope scope = store.openScope()) {
            byte[] end = KeyBytes.upperBound(query.key(), query.end());
            KeyScan scan = new KeyScan(scope.index(), query.key(), end, scope.newestRevision(), 0);
            while (!scan.isDone() && scan.count() < maxKeys && scan.visitedEntries() <= maxEntries) {
                scan.lockAndReadChunk();
            }
            return scan.visitedEntries();
        }
    }

    /** Returns the memory that a {@link StoreReader#cursor} needs for the addresses that it buffers or sorts. */
    public long cursorBytes(RangeQuery query) {
        if (query.countOnly() || query.isSingleKey()) {
            return 0;
        }
        long limit = query.limit();
        long maxKeys = limit > 0 && limit < Integer.MAX_VALUE ? 2 * limit : Long.MAX_VALUE;
        if (store.canCountWithoutScan()) {
            maxKeys = Math.min(
                    maxKeys, store.range(query.atRevision(0).withCountOnly()).count());
        }
        return query.isInKeyOrder()
                ? Math.min(maxKeys, RangeCursor.MAX_BUFFERED_KEYS) * Long.BYTES
                : Math.min(maxKeys, Integer.MAX_VALUE) * RangeCursor.SORT_ENTRY_BYTES;
    }
}
