/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import dev.nightjar.fs.DiskReads;
import dev.nightjar.mvcc.ReadView;
import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.wire.CallConnection;
import io.netty.buffer.ByteBuf;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The initial state of a subscription: the selected entries in key order. Holds only the next key between
 * chunks. The first chunk is read on the event loop, like a small range, unless it needs the disk.
 */
final class SnapshotReader implements ChunkSender.Source {
    /** The most keys that are read on the event loop. */
    private static final int MAX_INLINE_KEYS = 1024;

    private static final int INITIAL_BUFFER_BYTES = 1024;

    /** The tag of {@code SnapshotChunk.kvs}. */
    private static final int TAG_KVS = 0x0a;

    private final CallConnection connection;
    private final ResponseSender responses;
    private final ReadView view;
    private final SubscriptionControl control;
    private final Runnable onComplete;
    private final KeySelector keys;
    private final List<KeyRange> ranges;
    private final boolean keysOnly;
    private final long bookmarkIntervalNanos;
    private int rangeIndex;

    /** Where the current range continues; null at its start. */
    private byte @Nullable [] nextKey;

    private int nextEntryBytes;
    private int chunkKeys;

    /** @param onComplete must close the sender */
    SnapshotReader(
            CallConnection connection,
            ResponseSender responses,
            SubscribeOptions options,
            ReadView view,
            SubscriptionControl control,
            Runnable onComplete) {
        this.connection = connection;
        this.responses = responses;
        this.view = view.from(view.revision()); // outlives the caller's view if that is closed during a read
        this.control = control;
        this.onComplete = onComplete;
        keys = options.keys();
        ranges = keys.scope().ranges();
        keysOnly = options.keysOnly();
        bookmarkIntervalNanos = keys.patterns().isEmpty() ? Long.MAX_VALUE : options.bookmarkIntervalNanos();
    }

    @Override
    public long minBytes() {
        return nextEntryBytes;
    }

    @Override
    public @Nullable ByteBuf tryReadInline(int maxBytes) {
        return DiskReads.<@Nullable ByteBuf>ifCached(() -> readChunk(view, true, maxBytes), () -> {
            rangeIndex = 0;
            nextKey = null;
            return null;
        });
    }

    @Override
    public ByteBuf read(int maxBytes) {
        // A view per chunk keeps merged segments mapped only for that read.
        try (ReadView chunkView = view.from(view.revision())) {
            return readChunk(chunkView, false, maxBytes);
        }
    }

    @Override
    public void send(ByteBuf chunk) {
        if (!control.checkPermission()) {
            return;
        }
        if (chunk.isReadable() || responses.idleNanos() >= bookmarkIntervalNanos) { // a silent stream looks dead
            responses.snapshot(chunk);
        }
        if (rangeIndex == ranges.size()) {
            responses.synced(view.revision());
            onComplete.run();
        }
    }

    @Override
    public void fail(Throwable cause) {
        control.abort(cause);
    }

    @Override
    public void close() {
        view.close();
    }

    /** Returns the next encoded {@code SnapshotChunk}, which is empty if no entry fits or has been found yet. */
    private ByteBuf readChunk(ReadView view, boolean inline, int maxBytes) {
        int maxKeys = inline ? MAX_INLINE_KEYS : Integer.MAX_VALUE;
        SnapshotFilter filter = keys.patterns().isEmpty() ? null : new SnapshotFilter(keys, inline);
        ByteBuf chunk = connection.buffer(INITIAL_BUFFER_BYTES);
        chunkKeys = 0;
        try {
            for (; rangeIndex < ranges.size(); rangeIndex++) {
                KeyRange range = ranges.get(rangeIndex);
                RangeQuery query = RangeQuery.range(Objects.requireNonNullElse(nextKey, range.key()), range.rangeEnd());
                nextKey = null;
                view.forEach(
                        query.atRevision(view.revision()),
                        filter,
                        kv -> (filter != null && filter.rejects(kv)) || tryAppend(chunk, kv, maxKeys, maxBytes));
                if (nextKey == null && filter != null) {
                    nextKey = filter.stopKey();
                }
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

    private boolean tryAppend(ByteBuf chunk, KvView kv, int maxKeys, int maxBytes) {
        int bytes = ProtoEncoding.bytesFieldSize(keysOnly ? kv.encodedLengthWithoutValue() : kv.encodedLength());
        if (chunk.readableBytes() + bytes > maxBytes || chunkKeys == maxKeys) {
            nextKey = kv.key();
            nextEntryBytes = bytes;
            return false;
        }
        ProtoEncoding.writeBytesField(chunk, TAG_KVS, kv.toByteArray(keysOnly));
        chunkKeys++;
        return true;
    }
}
