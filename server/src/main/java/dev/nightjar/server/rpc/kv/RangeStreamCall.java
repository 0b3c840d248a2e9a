/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.kv;

import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.RangeQueries;
import dev.nightjar.core.apply.RequestChecks;
import dev.nightjar.core.mvcc.FutureRevisionException;
import dev.nightjar.core.mvcc.RangeCursor;
import dev.nightjar.core.mvcc.RangeQuery;
import dev.nightjar.core.mvcc.RevisionCompactedException;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.rpc.Authorization;
import dev.nightjar.server.rpc.CallTasks;
import dev.nightjar.server.rpc.Errors;
import dev.nightjar.server.rpc.ServerStreamCall;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves {@code KV.RangeStream}: a range at one revision, as a stream of chunks. Chunks are read on a reader thread,
 * one at a time and only while the call is writable. Only the last one carries the header, {@code count} and
 * {@code more}.
 *
 * <p>The first chunk has at most ten keys, and the limit doubles while chunks stay small. A chunk also ends with the
 * key that brings it to the target size, so it exceeds that size by at most one key-value.
 */
final class RangeStreamCall extends ServerStreamCall<RangeRequest> {

    private static final Logger LOG = LoggerFactory.getLogger(RangeStreamCall.class);

    static final int INITIAL_CHUNK_KEYS = 10;

    /** Scanning this many keys takes milliseconds; larger chunks gain nothing. */
    static final int MAX_CHUNK_KEYS = 4096;

    /**
     * The position of the stream.
     *
     * @param query the rest of the range and of the client's limit. The first read both chooses and pins its revision,
     *     so that no compaction can come in between
     * @param headerRevision the store's revision when the stream began; 0 until the first read has chosen it
     * @param count the number of keys in the whole range; -1 before the first read
     * @param maxKeys the key limit of the next chunk
     */
    private record Position(RangeQuery query, long headerRevision, long count, int maxKeys) {
        boolean isFirst() {
            return count < 0;
        }
    }

    private final Node node;
    private final KvEncoder encoder;
    private final int targetBytes;
    private Authorization.Check permission = Authorization.Check.NONE;
    private @Nullable Position position;
    private boolean reading;

    RangeStreamCall(RawCall call, Authorization authorization, Node node, KvEncoder encoder, int targetBytes) {
        super(call, authorization, RangeRequest.parser(), "a range stream");
        this.node = node;
        this.encoder = encoder;
        this.targetBytes = targetBytes;
    }

    @Override
    protected void onRequest(RangeRequest request) {
        ApiError invalid = RequestChecks.checkStream(request);
        if (invalid != null) {
            fail(invalid);
        } else if (request.getSerializable()) {
            start(request);
        } else {
            node.afterReadBarrier(call.eventLoop(), error -> {
                if (error != null) {
                    fail(error);
                } else {
                    start(request);
                }
            });
        }
    }

    private void start(RangeRequest request) {
        permission = permissions -> permissions.check(request);
        ApiError denied = authorization.check(permission);
        if (denied != null) {
            if (!retryAfterBarrier()) {
                fail(denied);
            }
            return;
        }
        RangeQuery query = RangeQueries.of(request).withSort(RangeQuery.SortTarget.KEY, RangeQuery.SortOrder.NONE);
        long revision = query.revision() > 0 ? node.store().publishedRevision() : 0;
        position = new Position(query, revision, -1, INITIAL_CHUNK_KEYS);
        advance();
    }

    @Override
    public void onWritable() {
        advance();
    }

    private void advance() {
        Position current = position;
        if (isClosed() || reading || current == null || !call.isWritable()) {
            return;
        }
        reading = true;
        if (!call.hasMemoryFor(targetBytes)) {
            CallTasks.retryLater(call, () -> {
                reading = false;
                advance();
            });
            return;
        }
        call.reserveResponse(targetBytes, () -> {
            if (!CallTasks.tryOffload(call, node.readExecutor(), () -> readChunk(current))) {
                fail(ApiError.TOO_MANY_REQUESTS);
            }
        });
    }

    /** Runs on a reader thread and returns the next step for the event loop. */
    private Runnable readChunk(Position current) {
        long limit = current.query.limit();
        RangeQuery query = current.query.withLimit(limit > 0 ? Math.min(limit, current.maxKeys) : current.maxKeys);
        try (RangeCursor cursor = node.store().chunkCursor(query, targetBytes, current.isFirst())) {
            return encodeChunk(current, cursor);
        } catch (RevisionCompactedException e) {
            return () -> fail(ApiError.COMPACTED);
        } catch (FutureRevisionException e) {
            return () -> fail(ApiError.FUTURE_REVISION);
        } catch (RuntimeException | Error e) {
            LOG.atError().setCause(e).log("range stream failed");
            Status fallback = Status.INTERNAL.withDescription("range stream failed: " + e.getMessage());
            return () -> finish(Errors.status(e, fallback));
        }
    }

    private Runnable encodeChunk(Position current, RangeCursor cursor) {
        RangeQuery query = current.query;
        long headerRevision = Math.max(current.headerRevision, cursor.revision());
        long count = current.isFirst() ? cursor.count() : current.count;
        boolean limitReached = query.limit() > 0 && cursor.keys() >= query.limit();
        if (query.countOnly() || !cursor.more() || limitReached) {
            ByteBuf last = encoder.lastStreamChunk(call, headerRevision, cursor, count);
            return () -> send(last, current, null);
        }
        byte[] lastKey = cursor.lastKey();
        RangeQuery remainder =
                query.from(Arrays.copyOf(lastKey, lastKey.length + 1)).atRevision(cursor.revision());
        RangeQuery limited = query.limit() > 0 ? remainder.withLimit(query.limit() - cursor.keys()) : remainder;
        int maxKeys = nextMaxKeys(current.maxKeys, (int) cursor.keys(), cursor.bytes(), targetBytes);
        ByteBuf chunk = encoder.streamChunk(call, cursor);
        return () -> send(chunk, current, new Position(limited, headerRevision, count, maxKeys));
    }

    /** Returns the key limit of the next chunk, given the limit, key count and size of the previous one. */
    static int nextMaxKeys(int maxKeys, int keys, long bytes, int targetBytes) {
        if (keys < maxKeys) {
            return keys;
        }
        return bytes < targetBytes / 2 ? Math.min(MAX_CHUNK_KEYS, maxKeys * 2) : maxKeys;
    }

    /** @param next null after the last chunk */
    private void send(ByteBuf chunk, Position current, @Nullable Position next) {
        reading = false;
        // The first chunk fixes the revision, possibly long after the request; later ones reveal nothing newer.
        if ((current.isFirst() && !authorize(permission)) || isClosed()) {
            chunk.release();
            return;
        }
        position = next;
        call.send(chunk);
        if (next == null) {
            finish(Status.OK);
        } else {
            advance();
        }
    }
}
