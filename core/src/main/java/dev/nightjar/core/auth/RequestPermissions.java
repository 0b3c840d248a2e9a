/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.auth;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.Compare;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.RequestOp;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.core.ApiError;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * What requests need, all of it, whichever way they go: null if the caller has it. Pure functions of the three that
 * they are asked with; any thread that may call {@code leaseKeys}. While authentication is off, none looks at the
 * request.
 *
 * @param leaseKeys the keys attached to a lease, none if there is no such lease
 */
public record RequestPermissions(AuthView view, Caller caller, LongFunction<NavigableSet<byte[]>> leaseKeys) {
    private static final byte[] NO_END = {};

    /** A range, also one that is streamed. */
    public @Nullable ApiError check(RangeRequest request) {
        return checkRange(Access.READ, request.getKey(), request.getRangeEnd());
    }

    /**
     * A put. Who attaches a key to a lease must be able to write all that are attached: they go together.
     *
     * @param lease the lease that the request names, 0 for none
     * @param previous whether it asks for the previous value
     */
    public @Nullable ApiError checkPut(byte[] key, long lease, boolean previous) {
        if (!view.enabled()) {
            return null;
        }
        ApiError error = view.checkKeys(caller, Access.WRITE, key, NO_END);
        if (error == null && lease != 0) {
            error = checkLease(Access.WRITE, lease);
        }
        return error == null && previous ? view.checkKeys(caller, Access.READ, key, NO_END) : error;
    }

    /** A deletion. */
    public @Nullable ApiError check(DeleteRangeRequest request) {
        ApiError error = checkRange(Access.WRITE, request.getKey(), request.getRangeEnd());
        return error == null && request.getPrevKv()
                ? checkRange(Access.READ, request.getKey(), request.getRangeEnd())
                : error;
    }

    /** A transaction: its compares and both branches, as the outcome of a compare tells of the keys as well. */
    public @Nullable ApiError check(TxnRequest request) {
        return view.enabled() ? check(request, new HashSet<>()) : null;
    }

    /** @param checkedLeases a lease can have many keys, so each is checked only once */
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
     * A lease as a whole: WRITE to revoke it or to keep it alive, READ to be told its keys. Role {@code root} may, also
     * with credentials from before the latest change; a caller without credentials may not, also if it has no keys.
     */
    public @Nullable ApiError checkLease(Access access, long lease) {
        return view.checkRoot(caller) == null ? null : checkAttached(access, leaseKeys.apply(lease));
    }

    /** The same for a lease that has these keys, in the order of their bytes. */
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
