/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import com.google.protobuf.Message;
import dev.nightjar.mvcc.ReadView.ChangedKeys;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.state.ApiError;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Request validation that does not depend on the state. Each check returns null for a valid request. */
public final class RequestChecks {
    /** User and role names are keys in a backup, and bbolt does not write longer keys. */
    static final int MAX_NAME_BYTES = 32_768;

    private RequestChecks() {}

    /** Checks the name of a new user or role. Other requests pass, so that a longer name can still be deleted. */
    public static @Nullable ApiError checkNewName(Message request) {
        return switch (request) {
            case AuthUserAddRequest user
            when user.getNameBytes().size() > MAX_NAME_BYTES -> ApiError.USER_NAME_TOO_LONG;
            case AuthRoleAddRequest role
            when role.getNameBytes().size() > MAX_NAME_BYTES -> ApiError.ROLE_NAME_TOO_LONG;
            default -> null;
        };
    }

    public static @Nullable ApiError check(RangeRequest request) {
        if (request.getKey().isEmpty()) {
            return ApiError.EMPTY_KEY;
        }
        if (request.getSortOrder() == RangeRequest.SortOrder.UNRECOGNIZED
                || request.getSortTarget() == RangeRequest.SortTarget.UNRECOGNIZED) {
            return ApiError.INVALID_SORT_OPTION;
        }
        return null;
    }

    /** Checks a RangeStream request, which may have a sort target, but no explicit order and no revision filter. */
    public static @Nullable ApiError checkStream(RangeRequest request) {
        ApiError error = check(request);
        if (error != null) {
            return error;
        }
        boolean defaultOrder = request.getSortOrder() == RangeRequest.SortOrder.NONE
                || (request.getSortOrder() == RangeRequest.SortOrder.ASCEND
                        && request.getSortTarget() == RangeRequest.SortTarget.KEY);
        if (!defaultOrder) {
            return ApiError.RANGE_STREAM_SORT;
        }
        boolean filtered = request.getMinModRevision() != 0
                || request.getMaxModRevision() != 0
                || request.getMinCreateRevision() != 0
                || request.getMaxCreateRevision() != 0;
        return filtered ? ApiError.RANGE_STREAM_FILTER : null;
    }

    public static @Nullable ApiError check(PutRequest request) {
        if (request.getKey().isEmpty()) {
            return ApiError.EMPTY_KEY;
        }
        if (request.getIgnoreValue() && !request.getValue().isEmpty()) {
            return ApiError.VALUE_PROVIDED;
        }
        return request.getIgnoreLease() && request.getLease() != 0 ? ApiError.LEASE_PROVIDED : null;
    }

    public static @Nullable ApiError check(DeleteRangeRequest request) {
        return request.getKey().isEmpty() ? ApiError.EMPTY_KEY : null;
    }

    /** Checks a TxnRequest; {@code maxOps} limits each of its lists. */
    public static @Nullable ApiError check(TxnRequest request, int maxOps) {
        ApiError error = checkShape(request, maxOps);
        return error != null ? error : checkDuplicateKeys(request);
    }

    private static @Nullable ApiError checkShape(TxnRequest request, int maxOps) {
        int ops = Math.max(request.getCompareCount(), Math.max(request.getSuccessCount(), request.getFailureCount()));
        if (ops > maxOps) {
            return ApiError.TOO_MANY_OPS;
        }
        for (Compare compare : request.getCompareList()) {
            if (compare.getKey().isEmpty()) {
                return ApiError.EMPTY_KEY;
            }
        }
        ApiError error = checkOps(request.getSuccessList(), maxOps - ops);
        return error != null ? error : checkOps(request.getFailureList(), maxOps - ops);
    }

    private static @Nullable ApiError checkOps(List<RequestOp> ops, int maxNestedOps) {
        for (RequestOp op : ops) {
            ApiError error = switch (op.getRequestCase()) {
                case REQUEST_RANGE -> check(op.getRequestRange());
                case REQUEST_PUT -> check(op.getRequestPut());
                case REQUEST_DELETE_RANGE -> check(op.getRequestDeleteRange());
                case REQUEST_TXN -> checkShape(op.getRequestTxn(), maxNestedOps);
                case REQUEST_NOT_SET -> ApiError.KEY_NOT_FOUND;
            };
            if (error != null) {
                return error;
            }
        }
        return null;
    }

    /** Returns whether the transaction only reads, and can therefore bypass the log. */
    public static boolean isReadOnly(TxnRequest request) {
        return request.getSuccessList().stream().allMatch(RequestOp::hasRequestRange)
                && request.getFailureList().stream().allMatch(RequestOp::hasRequestRange);
    }

    /**
     * Returns whether a read-only transaction can be served from local state. One that has only compares cannot,
     * because its outcome is a read too.
     */
    public static boolean isSerializable(TxnRequest request) {
        return request.getSuccessCount() + request.getFailureCount() > 0
                && request.getSuccessList().stream()
                        .allMatch(op -> op.getRequestRange().getSerializable())
                && request.getFailureList().stream()
                        .allMatch(op -> op.getRequestRange().getSerializable());
    }

    /** Returns the bytes that a put is charged against the storage quota. */
    public static long putCost(int keyBytes, int valueBytes) {
        return 256L + keyBytes + valueBytes;
    }

    /** Returns the bytes that a transaction is charged against the storage quota: those of its larger branch. */
    public static long cost(TxnRequest request) {
        return Math.max(cost(request.getSuccessList()), cost(request.getFailureList()));
    }

    private static long cost(List<RequestOp> ops) {
        long sum = 0;
        for (RequestOp op : ops) {
            if (op.hasRequestPut()) {
                PutRequest put = op.getRequestPut();
                sum += putCost(put.getKey().size(), put.getValue().size());
            } else if (op.hasRequestTxn()) {
                sum += cost(op.getRequestTxn());
            }
        }
        return sum;
    }

    /**
     * Rejects a transaction that would change a key twice in one revision, like etcd's {@code checkIntervals}.
     *
     * <p>Within a branch, at any depth and in any order, a key may not be put twice or both put and deleted. Deletes
     * may overlap. The two branches of a nested transaction are mutually exclusive, so they may put the same key.
     *
     * <p>etcd accepts a put in a nested transaction followed by a delete of the key in a sibling. That would produce
     * two events for one key in one revision, so it is rejected here.
     */
    static @Nullable ApiError checkDuplicateKeys(TxnRequest request) {
        return collect(request.getSuccessList()) == null || collect(request.getFailureList()) == null
                ? ApiError.DUPLICATE_KEY
                : null;
    }

    /** Returns the changes of a branch, or null if it changes a key twice. */
    private static @Nullable Changes collect(List<RequestOp> ops) {
        Changes branch = new Changes();
        for (RequestOp op : ops) {
            Changes changes = new Changes();
            if (op.hasRequestPut()) {
                changes.puts.add(op.getRequestPut().getKey().toByteArray());
            } else if (op.hasRequestDeleteRange()) {
                DeleteRangeRequest delete = op.getRequestDeleteRange();
                changes.delete(RangeQueries.all(delete.getKey(), delete.getRangeEnd()));
            } else if (op.hasRequestTxn()) {
                Changes success = collect(op.getRequestTxn().getSuccessList());
                Changes failure = collect(op.getRequestTxn().getFailureList());
                if (success == null || failure == null) {
                    return null;
                }
                changes = success.union(failure);
            }
            if (branch.conflictsWith(changes)) {
                return null;
            }
            branch = branch.union(changes);
        }
        return branch;
    }

    /** The keys that a list of operations puts and the ranges that it deletes. */
    private static final class Changes {
        private final NavigableSet<byte[]> puts = new TreeSet<>(Arrays::compareUnsigned);
        private final List<RangeQuery> deletes = new ArrayList<>();
        private final ChangedKeys deleted = new ChangedKeys();

        int size() {
            return puts.size() + deletes.size();
        }

        void delete(RangeQuery range) {
            deletes.add(range);
            deleted.add(range.key(), range.end());
        }

        /** Symmetric. Iterates over the smaller side only, as does {@link #union}, to avoid quadratic time. */
        boolean conflictsWith(Changes other) {
            if (other.size() > size()) {
                return other.conflictsWith(this);
            }
            return other.puts.stream().anyMatch(key -> puts.contains(key) || deleted.intersects(RangeQuery.of(key)))
                    || other.deletes.stream().anyMatch(this::putsKeyIn);
        }

        /** Adds the smaller side to the larger one and returns the larger. */
        Changes union(Changes other) {
            if (other.size() > size()) {
                return other.union(this);
            }
            puts.addAll(other.puts);
            other.deletes.forEach(this::delete);
            return this;
        }

        private boolean putsKeyIn(RangeQuery range) {
            if (range.isSingleKey()) {
                return puts.contains(range.key());
            }
            byte[] first = puts.ceiling(range.key());
            boolean unbounded = range.end().length == 1 && range.end()[0] == 0;
            return first != null && (unbounded || Arrays.compareUnsigned(first, range.end()) < 0);
        }
    }
}
