/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.ReadEstimate;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import java.util.ArrayList;
import java.util.List;

/**
 * Admission limits on the work of a transaction over all nesting levels. etcd's rule limits each list of compares or
 * operations, which lets the total grow exponentially with the depth. Flat transactions always pass. Thread-safe.
 *
 * <p>Most operations cost one index lookup plus their own bytes, so it is enough to limit their number. The cost of a
 * <em>bulk</em> operation depends on the store: a compare, read or delete of a key range scans the index, and a put
 * with {@code ignore_value} copies the stored value. A nested transaction may run as many of these as a flat one, and
 * more only if they cover little data.
 */
final class TxnLimits {
    /** The limit on compares and operations, unless {@code --max-txn-ops} is large. */
    static final int DEFAULT_MAX_TOTAL_OPS = 16_384;

    /** Limit on bulk operations of any size, since the store can grow before they are applied. */
    static final int MAX_BULK_OPS = 1024;

    /** Limit on the index entries that bulk operations scan together; takes milliseconds to count. */
    static final int MAX_SCANNED_ENTRIES = 250_000;

    /** Limit on the bytes that puts with {@code ignore_value} copy together. */
    static final int MAX_COPIED_BYTES = 16 << 20;

    /** A flat transaction has three lists. */
    private static final int TOTAL_OPS_FACTOR = 4;

    /** Estimated heap of a parsed compare or operation, without its keys and values. */
    private static final int ELEMENT_BYTES = 160;

    private final int maxOps;
    private final ReadEstimate estimate;

    /** @param maxOps {@code --max-txn-ops} */
    TxnLimits(int maxOps, ReadEstimate estimate) {
        this.maxOps = maxOps;
        this.estimate = estimate;
    }

    /** Returns the limit on each list of compares or operations. */
    int maxOps() {
        return maxOps;
    }

    /** Returns the limit on compares and operations in all branches and at all levels. It is enforced while parsing. */
    int maxTotalOps() {
        return Math.clamp((long) TOTAL_OPS_FACTOR * maxOps, DEFAULT_MAX_TOTAL_OPS, Integer.MAX_VALUE);
    }

    /** Returns the estimated heap of a parsed read-only transaction: up to thirty times its size on the wire. */
    static long parsedBytes(TxnRequest request) {
        long elements = (long) request.getCompareCount() + request.getSuccessCount() + request.getFailureCount();
        return request.getSerializedSize() + ELEMENT_BYTES * elements;
    }

    /** Returns whether the bulk operations of a transaction exceed the limits. */
    boolean isExceededBy(TxnRequest request) {
        BulkOps bulk = new BulkOps();
        Count worstPath = bulk.collect(request);
        if (worstPath.compares <= maxOps && worstPath.ops <= maxOps) {
            return false;
        }
        return bulk.scans.size() + bulk.copies.size() > MAX_BULK_OPS
                || bulk.sortsByValue
                || scansTooMuch(bulk.scans, bulk.writes)
                || bulk.copies.stream().mapToLong(estimate::valueBytes).sum() > MAX_COPIED_BYTES;
    }

    /** @param writes the number of writes in the same transaction, which each scan may have to visit */
    private boolean scansTooMuch(List<RangeQuery> scans, long writes) {
        long remaining = MAX_SCANNED_ENTRIES - scans.size() * writes;
        for (RangeQuery scan : scans) {
            remaining -= estimate.indexEntries(scan, remaining);
            if (remaining < 0) {
                return true;
            }
        }
        return false;
    }

    /** Upper bounds on the bulk compares and bulk operations that are executed, whichever branches are taken. */
    private record Count(int compares, int ops) {}

    /** The bulk operations of all branches. */
    private static final class BulkOps {
        private final List<RangeQuery> scans = new ArrayList<>();
        private final List<RangeQuery> copies = new ArrayList<>();
        private int writes;
        private boolean sortsByValue;

        Count collect(TxnRequest request) {
            int compares = 0;
            for (Compare compare : request.getCompareList()) {
                compares += scan(compare.getKey(), compare.getRangeEnd());
            }
            Count success = collect(request.getSuccessList());
            Count failure = collect(request.getFailureList());
            return new Count(
                    compares + Math.max(success.compares, failure.compares), Math.max(success.ops, failure.ops));
        }

        private Count collect(List<RequestOp> branch) {
            int compares = 0;
            int ops = 0;
            for (RequestOp op : branch) {
                if (op.hasRequestTxn()) {
                    Count nested = collect(op.getRequestTxn());
                    compares += nested.compares;
                    ops += nested.ops;
                } else if (op.hasRequestRange()) {
                    RangeRequest range = op.getRequestRange();
                    ops += scan(range.getKey(), range.getRangeEnd());
                    sortsByValue |= range.getSortTarget() == RangeRequest.SortTarget.VALUE;
                } else if (op.hasRequestDeleteRange()) {
                    DeleteRangeRequest delete = op.getRequestDeleteRange();
                    ops += scan(delete.getKey(), delete.getRangeEnd());
                    writes++;
                } else {
                    ops += copy(op.getRequestPut());
                    writes++;
                }
            }
            return new Count(compares, ops);
        }

        private int scan(ByteString key, ByteString rangeEnd) {
            if (rangeEnd.isEmpty()) {
                return 0;
            }
            scans.add(RangeQuery.range(key.toByteArray(), rangeEnd.toByteArray()));
            return 1;
        }

        private int copy(PutRequest put) {
            if (!put.getIgnoreValue()) {
                return 0;
            }
            copies.add(RangeQuery.of(put.getKey().toByteArray()));
            return 1;
        }
    }
}
