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

    private static final int INITIAL_BUFFER_BYTES = 1024;

    /** The tag of {@code SnapshotChunk.kvs}. */
    private static final int TAG_KVS = 0x0a;

    private final List<KeyRange> ranges;
    private final boolean keysOnly;
    private int rangeIndex;

    /** Where the current range continues; null at its start. */
    private byte @Nullable [] nextKey;

    private int chunkKeys;

    SnapshotReader(SubscribeOptions options) {
        ranges = options.ranges().ranges();
        keysOnly = options.keysOnly();
    }

    boolean isDone() {
        return rangeIndex == ranges.size();
    }

    /**
     * Returns the next encoded {@code SnapshotChunk}, which is empty if the ranges are. The caller must release it.
     *
     * @param view at the same revision in every call
     */
    ByteBuf read(ReadView view, int maxKeys, CallConnection connection) {
        ByteBuf chunk = connection.buffer(INITIAL_BUFFER_BYTES);
        chunkKeys = 0;
        try {
            for (; rangeIndex < ranges.size(); rangeIndex++) {
                KeyRange range = ranges.get(rangeIndex);
                RangeQuery query = RangeQuery.range(Objects.requireNonNullElse(nextKey, range.key()), range.rangeEnd());
                nextKey = null;
                view.forEach(query.atRevision(view.revision()), kv -> tryAppend(chunk, kv, maxKeys));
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

    private boolean tryAppend(ByteBuf chunk, KvView kv, int maxKeys) {
        int bytes = ProtoEncoding.bytesFieldSize(keysOnly ? kv.encodedLengthWithoutValue() : kv.encodedLength());
        if (chunkKeys == maxKeys || (chunkKeys > 0 && chunk.readableBytes() + bytes > CHUNK_BYTES)) {
            nextKey = kv.key();
            return false;
        }
        ProtoEncoding.writeBytesField(chunk, TAG_KVS, kv.toByteArray(keysOnly));
        chunkKeys++;
        return true;
    }
}
