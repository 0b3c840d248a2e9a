/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.RequestOp;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.mvcc.RangeQuery;
import dev.nightjar.core.mvcc.ReadView.ChangedKeys;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Finds keys that a transaction would change twice at one revision.
 *
 * <p>Of one branch, no key may be put twice, nor put and deleted, in whichever order and at whichever depth. The two
 * branches of one nested transaction exclude each other, so they may put the same key. Deletes may overlap. Reads never
 * clash.
 *
 * <p>etcd lets one form pass, a put in a nested transaction and a delete of the key in a later sibling; it would give
 * two events of one key at one revision, so it is refused here like its mirror image.
 */
final class DuplicateKeys {
    private DuplicateKeys() {}

    static @Nullable ApiError check(TxnRequest request) {
        return collect(request.getSuccessList()) == null || collect(request.getFailureList()) == null
                ? ApiError.DUPLICATE_KEY
                : null;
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
        boolean clashes(Changes other) {
            if (other.size() > size()) {
                return other.clashes(this);
            }
            return other.puts.stream().anyMatch(key -> puts.contains(key) || deleted.touches(RangeQuery.of(key)))
                    || other.deletes.stream().anyMatch(this::putsKeyIn);
        }

        /** Adds the smaller side to the larger and returns that. */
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
            boolean toTheEnd = range.end().length == 1 && range.end()[0] == 0;
            return first != null && (toTheEnd || Arrays.compareUnsigned(first, range.end()) < 0);
        }
    }

    /** What a branch changes, or null if it changes a key twice. */
    private static @Nullable Changes collect(List<RequestOp> ops) {
        Changes all = new Changes();
        for (RequestOp op : ops) {
            Changes one = new Changes();
            if (op.hasRequestPut()) {
                one.puts.add(op.getRequestPut().getKey().toByteArray());
            } else if (op.hasRequestDeleteRange()) {
                DeleteRangeRequest delete = op.getRequestDeleteRange();
                one.delete(RangeQueries.all(delete.getKey(), delete.getRangeEnd()));
            } else if (op.hasRequestTxn()) {
                Changes success = collect(op.getRequestTxn().getSuccessList());
                Changes failure = collect(op.getRequestTxn().getFailureList());
                if (success == null || failure == null) {
                    return null;
                }
                one = success.union(failure);
            }
            if (all.clashes(one)) {
                return null;
            }
            all = all.union(one);
        }
        return all;
    }
}
