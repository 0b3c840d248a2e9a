/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.subscribe;

import dev.nightjar.core.mvcc.KvView;
import dev.nightjar.core.mvcc.RangeQuery;
import dev.nightjar.core.mvcc.ReadView;
import dev.nightjar.core.watch.model.KeyRange;
import dev.nightjar.server.rpc.ProtoEncoding;
import dev.nightjar.wire.CallConnection;
import io.netty.buffer.ByteBuf;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads the entries of a set of ranges in key order, one chunk at a time. Holds only the next key between chunks. Not
 * thread-safe.
 */
final class SnapshotReader {
    /** The size limit of a chunk, unless a single entry is larger. */
    static final int CHUNK_BYTES = 256 << 10;

    /** The size limit of a chunk while direct memory is short. Every stream may queue this much. */
    static final int SMALL_CHUNK_BYTES = 16 << 10;

    private static final int INITIAL_BUFFER_BYTES = 1024;

    /** The tag of {@code SnapshotChunk.kvs}. */
    private static final int TAG_KVS = 0x0a;

    private final List<KeyRange> ranges;
    private final boolean keysOnly;
    private int rangeIndex;

    /** Where the current range continues; null at its start. */
    private byte @Nullable [] nextKey;

    private int nextEntryBytes;
    private int chunkKeys;

    SnapshotReader(SubscribeOptions options) {
        ranges = options.ranges().ranges();
        keysOnly = options.keysOnly();
    }

    /** Starts again at the first key. */
    void rewind() {
        rangeIndex = 0;
        nextKey = null;
    }

    boolean isDone() {
        return rangeIndex == ranges.size();
    }

    /** Returns whether the previous chunk ended at an entry that does not fit into a small chunk. */
    boolean isAtLargeEntry() {
        return nextEntryBytes > SMALL_CHUNK_BYTES;
    }

    /**
     * Returns the next encoded {@code SnapshotChunk}, which may be empty. The caller must release it.
     *
     * @param view at the same revision in every call
     * @param small whether the chunk is limited to {@link #SMALL_CHUNK_BYTES}, even if no entry fits
     */
    ByteBuf read(ReadView view, int maxKeys, boolean small, CallConnection connection) {
        ByteBuf chunk = connection.buffer(INITIAL_BUFFER_BYTES);
        chunkKeys = 0;
        try {
            for (; rangeIndex < ranges.size(); rangeIndex++) {
                KeyRange range = ranges.get(rangeIndex);
                RangeQuery query = RangeQuery.range(Objects.requireNonNullElse(nextKey, range.key()), range.rangeEnd());
                nextKey = null;
                view.forEach(query.atRevision(view.revision()), kv -> tryAppend(chunk, kv, maxKeys, small));
                if (nextKey != null) {
                    break;
                }
            }
            return chunk;
        } catch (RuntimeException | Error e) {
            chunk.release();
            throw e;
        }
    }

    private boolean tryAppend(ByteBuf chunk, KvView kv, int maxKeys, boolean small) {
        int bytes = ProtoEncoding.bytesFieldSize(keysOnly ? kv.encodedLengthWithoutValue() : kv.encodedLength());
        int chunkBytes = chunk.readableBytes() + bytes;
        boolean full = small ? chunkBytes > SMALL_CHUNK_BYTES : chunkKeys > 0 && chunkBytes > CHUNK_BYTES;
        if (full || chunkKeys == maxKeys) {
            nextKey = kv.key();
            nextEntryBytes = bytes;
            return false;
        }
        ProtoEncoding.writeBytesField(chunk, TAG_KVS, kv.toByteArray(keysOnly));
        chunkKeys++;
        return true;
    }
}
