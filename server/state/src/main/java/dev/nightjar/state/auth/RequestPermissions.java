/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.auth;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.state.ApiError;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Authorizes key-value and lease requests for one caller. Each method returns null if the request is allowed, or the
 * error for the client. While authentication is disabled, requests are not inspected. Thread-safe if {@code leaseKeys}
 * is.
 *
 * @param leaseKeys returns the keys attached to a lease; empty if the lease does not exist
 */
public record RequestPermissions(AuthView view, Caller caller, LongFunction<NavigableSet<byte[]>> leaseKeys) {
    private static final byte[] NO_END = {};

    /** Authorizes a range request, unary or streaming. */
    public @Nullable ApiError check(RangeRequest request) {
        return checkRange(Access.READ, request.getKey(), request.getRangeEnd());
    }

    /**
     * Authorizes a put. Attaching a key to a lease requires write access to all keys of that lease, because they expire
     * together.
     *
     * @param lease the lease ID in the request; 0 for none
     * @param prevKv whether the request asks for the previous value
     */
    public @Nullable ApiError checkPut(byte[] key, long lease, boolean prevKv) {
        if (!view.enabled()) {
            return null;
        }
        ApiError error = view.checkKeys(caller, Access.WRITE, key, NO_END);
        if (error == null && lease != 0) {
            error = checkLease(Access.WRITE, lease);
        }
        return error == null && prevKv ? view.checkKeys(caller, Access.READ, key, NO_END) : error;
    }

    /** Authorizes a delete. */
    public @Nullable ApiError check(DeleteRangeRequest request) {
        ApiError error = checkRange(Access.WRITE, request.getKey(), request.getRangeEnd());
        return error == null && request.getPrevKv()
                ? checkRange(Access.READ, request.getKey(), request.getRangeEnd())
                : error;
    }

    /**
     * Authorizes a transaction: both branches, and the compares, whose outcome reveals information about their keys.
     */
    public @Nullable ApiError check(TxnRequest request) {
        return view.enabled() ? check(request, new HashSet<>()) : null;
    }

    /** A lease can have many keys, so {@code checkedLeases} ensures that each is checked only once. */
    private @Nullable ApiError check(TxnRequest request, Set<Long> checkedLeases) {
        for (Compare compare : request.getCompareList()) {
            ApiError error = checkRange(Access.READ, compare.getKey(), compare.getRangeEnd());
            if (error != null) {
                return error;
            }
        }
        ApiError error = check(request.getSuccessList(), checkedLeases);
        return error != null ? error : check(request.getFailureList(), checkedLeases);
    }

    private @Nullable ApiError check(List<RequestOp> operations, Set<Long> checkedLeases) {
        for (RequestOp operation : operations) {
            ApiError error = switch (operation.getRequestCase()) {
                case REQUEST_RANGE -> check(operation.getRequestRange());
                case REQUEST_PUT -> {
                    PutRequest put = operation.getRequestPut();
                    long lease = checkedLeases.add(put.getLease()) ? put.getLease() : 0;
                    yield checkPut(put.getKey().toByteArray(), lease, put.getPrevKv());
                }
                case REQUEST_DELETE_RANGE -> check(operation.getRequestDeleteRange());
                case REQUEST_TXN -> check(operation.getRequestTxn(), checkedLeases);
                case REQUEST_NOT_SET -> null;
            };
            if (error != null) {
                return error;
            }
        }
        return null;
    }

    /**
     * Authorizes a lease operation: WRITE to revoke or renew it, READ to list its keys. The role {@code root} is always
     * allowed, even with a stale auth revision. An anonymous caller is always rejected, even if the lease has no keys.
     */
    public @Nullable ApiError checkLease(Access access, long lease) {
        return view.checkRoot(caller) == null ? null : checkAttached(access, leaseKeys.apply(lease));
    }

    /** Authorizes an operation on a lease with the given keys, sorted in unsigned byte order. */
    public @Nullable ApiError checkLease(Access access, NavigableSet<byte[]> keys) {
        return view.checkRoot(caller) == null ? null : checkAttached(access, keys);
    }

    private @Nullable ApiError checkAttached(Access access, NavigableSet<byte[]> keys) {
        return keys.isEmpty() ? view.checkUser(caller) : view.checkKeys(caller, access, keys);
    }

    private @Nullable ApiError checkRange(Access access, ByteString key, ByteString rangeEnd) {
        return view.enabled() ? view.checkKeys(caller, access, key.toByteArray(), rangeEnd.toByteArray()) : null;
    }
}
