/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.WriteTxn.KeyVersion;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.state.ApiError;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The branches that a transaction takes, and whether their operations can be executed. Corresponds to etcd's {@code
 * compareToPath} and {@code checkTxn}.
 *
 * <p>All compares see the state before the transaction, even those of a nested transaction that follows a write. There
 * is no rollback, so everything that can fail is checked before the first operation runs.
 */
final class TxnPlan {

    /** What a transaction reads from: a view of the store or an open write transaction. */
    interface Source {
        /** Returns the whole result; only for queries with few keys. */
        RangeResult range(RangeQuery query);

        /** Visits any number of keys in order, until the visitor returns false. */
        void forEach(RangeQuery query, Predicate<KvView> visitor);

        /** Like {@link #forEach}, for a visitor that needs neither value nor lease. */
        default void forEachVersion(RangeQuery query, Predicate<KeyVersion> visitor) {
            forEach(query, kv -> visitor.test(KeyVersion.of(kv)));
        }
    }

    private final Source source;
    private final LongPredicate isValidLease;
    private final long currentRevision;
    private final long compactedRevision;

    /** Whether each transaction on the path succeeded, in execution order. */
    private final Queue<Boolean> path = new ArrayDeque<>();

    private final List<DeleteRangeRequest> deletes = new ArrayList<>();
    private long retainedValueBytes;

    TxnPlan(Source source, LongPredicate isValidLease, long currentRevision, long compactedRevision) {
        this.source = source;
        this.isValidLease = isValidLease;
        this.currentRevision = currentRevision;
        this.compactedRevision = compactedRevision;
    }

    /** Evaluates the compares and checks the operations of the chosen branches. Returns null if all can be executed. */
    @Nullable
    ApiError evaluate(TxnRequest request) {
        boolean succeeded = request.getCompareList().stream().allMatch(this::applyCompare);
        path.add(succeeded);
        for (RequestOp op : succeeded ? request.getSuccessList() : request.getFailureList()) {
            ApiError error = switch (op.getRequestCase()) {
                case REQUEST_RANGE -> checkRange(op.getRequestRange());
                case REQUEST_PUT -> checkPut(op.getRequestPut());
                case REQUEST_DELETE_RANGE -> {
                    deletes.add(op.getRequestDeleteRange());
                    yield null;
                }
                case REQUEST_TXN -> evaluate(op.getRequestTxn());
                case REQUEST_NOT_SET -> null;
            };
            if (error != null) {
                return error;
            }
        }
        return null;
    }

    /** Returns whether the next transaction in execution order succeeded. */
    boolean nextSucceeded() {
        return path.remove();
    }

    /** Returns the size of the values that puts with {@code ignore_value} copy. No earlier operation changes them. */
    long retainedValueBytes() {
        return retainedValueBytes;
    }

    /** Returns the deletes on the path. No put on the path falls into one of their ranges. */
    List<DeleteRangeRequest> deletes() {
        return deletes;
    }

    private @Nullable ApiError checkRange(RangeRequest request) {
        long revision = request.getRevision();
        if (revision > currentRevision) {
            return ApiError.FUTURE_REVISION;
        }
        return revision != 0 && revision < compactedRevision ? ApiError.COMPACTED : null;
    }

    private @Nullable ApiError checkPut(PutRequest request) {
        if (!isValidLease.test(request.getLease())) {
            return ApiError.LEASE_NOT_FOUND;
        }
        if (!request.getIgnoreValue() && !request.getIgnoreLease()) {
            return null;
        }
        List<KvView> found = source.range(RangeQueries.all(request.getKey(), ByteString.EMPTY))
                .kvs();
        if (found.isEmpty()) {
            return ApiError.KEY_NOT_FOUND;
        }
        if (request.getIgnoreValue()) {
            retainedValueBytes += found.getFirst().valueLength();
        }
        return null;
    }

    /** A compare over a range must hold for every key in it. */
    private boolean applyCompare(Compare compare) {
        // A missing key has no value to compare, and all its numeric fields are zero.
        boolean[] result = {compare.getTarget() != Compare.CompareTarget.VALUE && compareNumber(compare, 0)};
        Predicate<Boolean> holds = matched -> {
            result[0] = matched;
            return matched;
        };
        RangeQuery keys = RangeQueries.all(compare.getKey(), compare.getRangeEnd());
        switch (compare.getTarget()) {
            case VERSION -> source.forEachVersion(keys, kv -> holds.test(compareNumber(compare, kv.version())));
            case CREATE -> source.forEachVersion(keys, kv -> holds.test(compareNumber(compare, kv.createRevision())));
            case MOD -> source.forEachVersion(keys, kv -> holds.test(compareNumber(compare, kv.modRevision())));
            case LEASE -> source.forEach(keys, kv -> holds.test(compareNumber(compare, kv.lease())));
            case VALUE -> source.forEach(keys, kv -> holds.test(compareValue(compare, kv)));
            case UNRECOGNIZED -> {} // every key compares like a missing one
        }
        return result[0];
    }

    private static boolean compareValue(Compare compare, KvView kv) {
        return matches(compare, compareUnsigned(kv.value(), compare.getValue().asReadOnlyByteBuffer()));
    }

    /** Reads no more of the stored value than the operand's length, so the request size bounds the cost. */
    private static int compareUnsigned(ByteBuffer stored, ByteBuffer operand) {
        int index = stored.mismatch(operand);
        if (index < 0 || index == stored.remaining() || index == operand.remaining()) {
            return Integer.compare(stored.remaining(), operand.remaining());
        }
        return Byte.compareUnsigned(stored.get(stored.position() + index), operand.get(operand.position() + index));
    }

    private static boolean compareNumber(Compare compare, long stored) {
        long operand = switch (compare.getTarget()) {
            case VERSION -> compare.getVersion();
            case CREATE -> compare.getCreateRevision();
            case MOD -> compare.getModRevision();
            case LEASE -> compare.getLease();
            case VALUE, UNRECOGNIZED -> 0;
        };
        return matches(compare, Long.compare(stored, operand));
    }

    private static boolean matches(Compare compare, int order) {
        return switch (compare.getResult()) {
            case EQUAL -> order == 0;
            case GREATER -> order > 0;
            case LESS -> order < 0;
            case NOT_EQUAL -> order != 0;
            case UNRECOGNIZED -> true;
        };
    }
}
