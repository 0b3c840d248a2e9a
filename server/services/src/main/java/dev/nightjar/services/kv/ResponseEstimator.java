/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.services.ResponseSize;
import dev.nightjar.state.apply.RangeQueries;
import dev.nightjar.wire.memory.CallAccount;
import java.util.List;
import java.util.function.ToLongFunction;

/**
 * Estimates the response to one transaction, delete or put. Single keys and ranges with a small limit are looked
 * up at the current revision; all other ranges count as large. Not thread-safe.
 */
final class ResponseEstimator {

    /** The most that one response has in flight, whether in one buffer or in chunks. */
    static final long LARGE_BYTES = LargeResponseSender.MAX_UNCHUNKED_BYTES;

    /** The highest range limit for which keys are looked up. */
    static final long MAX_LOOKUP_KEYS = 8;

    /** Bounds the time on the event loop, at a microsecond per lookup. Requests that need more count as large. */
    static final int MAX_LOOKUPS = 512;

    private final ToLongFunction<RangeQuery> valueBytes;
    private final ToLongFunction<RangeQuery> cursorBytes;
    private int lookups;
    private long maxCursorBytes;

    /**
     * @param valueBytes returns the size of one key-value, or of the first few of a range in key order
     * @param cursorBytes returns the memory that the cursor of a range holds
     */
    ResponseEstimator(ToLongFunction<RangeQuery> valueBytes, ToLongFunction<RangeQuery> cursorBytes) {
        this.valueBytes = valueBytes;
        this.cursorBytes = cursorBytes;
    }

    ResponseSize estimate(TxnRequest request) {
        return toSize(bytes(request));
    }

    ResponseSize estimate(DeleteRangeRequest request) {
        return toSize(bytes(request));
    }

    ResponseSize estimatePrevKv(byte[] key) {
        return toSize(lookUp(RangeQuery.of(key)));
    }

    private ResponseSize toSize(long bytes) {
        // The minimum covers a small response, which a command copies however much memory the call has reserved.
        return ResponseSize.chunked(CallAccount.SMALL_BYTES, Math.min(bytes, LARGE_BYTES), maxCursorBytes);
    }

    private long bytes(TxnRequest request) {
        return Math.max(bytes(request.getSuccessList()), bytes(request.getFailureList()));
    }

    private long bytes(List<RequestOp> ops) {
        long sum = 0;
        for (RequestOp op : ops) {
            sum += switch (op.getRequestCase()) {
                case REQUEST_RANGE -> bytes(op.getRequestRange());
                case REQUEST_PUT ->
                    op.getRequestPut().getPrevKv() ? lookUp(op.getRequestPut().getKey()) : 0;
                case REQUEST_DELETE_RANGE -> bytes(op.getRequestDeleteRange());
                case REQUEST_TXN -> bytes(op.getRequestTxn());
                case REQUEST_NOT_SET -> 0;
            };
        }
        return sum;
    }

    private long bytes(RangeRequest request) {
        if (request.getCountOnly()) {
            return 0;
        }
        RangeQuery query = RangeQueries.of(request);
        addCursor(query);
        boolean fewKeys =
                request.getRangeEnd().isEmpty() || (request.getLimit() > 0 && request.getLimit() <= MAX_LOOKUP_KEYS);
        // For other sort orders, the first keys in key order are only an approximation.
        return fewKeys && request.getRevision() <= 0 ? lookUp(query) : LARGE_BYTES;
    }

    private long bytes(DeleteRangeRequest request) {
        if (!request.getPrevKv()) {
            return 0;
        }
        if (request.getRangeEnd().isEmpty()) {
            return lookUp(request.getKey());
        }
        addCursor(RangeQuery.range(
                request.getKey().toByteArray(), request.getRangeEnd().toByteArray()));
        return LARGE_BYTES;
    }

    /** Ranges are read one at a time. */
    private void addCursor(RangeQuery query) {
        if (!query.isSingleKey() && ++lookups <= MAX_LOOKUPS) {
            maxCursorBytes = Math.max(maxCursorBytes, cursorBytes.applyAsLong(query));
        }
    }

    private long lookUp(ByteString key) {
        return lookUp(RangeQuery.of(key.toByteArray()));
    }

    private long lookUp(RangeQuery query) {
        return ++lookups > MAX_LOOKUPS ? LARGE_BYTES : valueBytes.applyAsLong(query);
    }
}
