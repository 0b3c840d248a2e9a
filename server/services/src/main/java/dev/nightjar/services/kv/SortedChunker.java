/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.wire.RawCall;
import org.jspecify.annotations.Nullable;

/**
 * Chunks a range that is sorted by a field other than the key. The first read sorts the whole range, and its cursor
 * stays open until the chunker is closed. A chunk ends with the key that brings it to the target size.
 */
final class SortedChunker implements RangeChunker {

    private final StoreReader store;
    private final ResponseBudget budget;
    private final RangeQuery query;
    private final KvEncoder encoder;

    private volatile @Nullable RangeCursor cursor;
    private long headerRevision;
    private long remainingBytes;

    SortedChunker(StoreReader store, ResponseBudget budget, RangeQuery query, KvEncoder encoder) {
        this.store = store;
        this.budget = budget;
        this.query = query;
        this.encoder = encoder;
    }

    @Override
    public Chunk next(RawCall call, int maxBytes) {
        RangeCursor sorted = cursor;
        if (sorted == null) {
            sorted = store.cursor(query, budget);
            cursor = sorted;
            headerRevision = query.revision() > 0 ? store.publishedRevision() : sorted.revision();
            remainingBytes = sorted.bytes();
        }
        long bytes = sorted.nextChunkBytes(maxBytes / 2);
        if (bytes > maxBytes) {
            return Chunk.needs(bytes);
        }
        remainingBytes -= bytes;
        return remainingBytes == 0
                ? new Chunk(encoder.lastStreamChunk(call, headerRevision, sorted, bytes, sorted.count()), true)
                : new Chunk(encoder.streamChunk(call, sorted, bytes), false);
    }

    @Override
    public Retention retention() {
        RangeCursor sorted = cursor;
        return sorted == null ? Retention.NONE : sorted.retention();
    }

    @Override
    public void close() {
        RangeCursor sorted = cursor;
        if (sorted != null) {
            cursor = null;
            sorted.close();
        }
    }
}
