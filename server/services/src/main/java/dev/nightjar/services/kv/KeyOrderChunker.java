/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.wire.RawCall;
import java.util.Arrays;

/**
 * Chunks a range in key order. Each chunk is a separate read that resumes after the previous key, so nothing is held
 * between chunks.
 *
 * <p>The first chunk has at most ten keys, and the limit doubles while chunks stay small. A chunk also ends with the
 * key that brings it to the target size, so it exceeds that size by at most one key-value.
 */
final class KeyOrderChunker implements RangeChunker {

    static final int INITIAL_CHUNK_KEYS = 10;

    /** Scanning this many keys takes milliseconds; larger chunks gain nothing. */
    static final int MAX_CHUNK_KEYS = 4096;

    private final StoreReader store;
    private final KvEncoder encoder;

    /**
     * The rest of the range and of the client's limit. The first read both chooses and pins its revision, so that no
     * compaction can come in between.
     */
    private RangeQuery remainder;

    /** The store's revision when the stream began; 0 until the first read has chosen it. */
    private long headerRevision;

    /** The number of keys in the whole range; -1 before the first read. */
    private long count = -1;

    private int maxKeys = INITIAL_CHUNK_KEYS;

    KeyOrderChunker(StoreReader store, RangeQuery query, KvEncoder encoder) {
        this.store = store;
        this.encoder = encoder;
        this.remainder = query;
        this.headerRevision = query.revision() > 0 ? store.publishedRevision() : 0;
    }

    @Override
    public Chunk next(RawCall call, int maxBytes) {
        int targetBytes = maxBytes / 2;
        boolean first = count < 0;
        long limit = remainder.limit();
        RangeQuery query = remainder.withLimit(limit > 0 ? Math.min(limit, maxKeys) : maxKeys);
        try (RangeCursor cursor = store.chunkCursor(query, targetBytes, first)) {
            if (cursor.bytes() > maxBytes) {
                return Chunk.needs(cursor.bytes());
            }
            if (first) {
                headerRevision = Math.max(headerRevision, cursor.revision());
                count = cursor.count();
            }
            boolean limitReached = limit > 0 && cursor.keys() >= limit;
            if (query.countOnly() || !cursor.more() || limitReached) {
                return new Chunk(encoder.lastStreamChunk(call, headerRevision, cursor, cursor.bytes(), count), true);
            }
            byte[] lastKey = cursor.lastKey();
            remainder = remainder
                    .from(Arrays.copyOf(lastKey, lastKey.length + 1))
                    .atRevision(cursor.revision())
                    .withLimit(limit > 0 ? limit - cursor.keys() : 0);
            maxKeys = nextMaxKeys(maxKeys, (int) cursor.keys(), cursor.bytes(), targetBytes);
            return new Chunk(encoder.streamChunk(call, cursor, cursor.bytes()), false);
        }
    }

    /** Returns the key limit of the next chunk, given the limit, key count and size of the previous one. */
    static int nextMaxKeys(int maxKeys, int keys, long bytes, int targetBytes) {
        if (keys < maxKeys) {
            return keys;
        }
        return bytes < targetBytes / 2 ? Math.min(MAX_CHUNK_KEYS, maxKeys * 2) : maxKeys;
    }

    @Override
    public Retention retention() {
        return Retention.NONE;
    }

    @Override
    public void close() {}
}
