/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.proto.etcdserverpb.RangeRequest;

/** Converts API requests to store queries. */
public final class RangeQueries {
    private RangeQueries() {}

    /** Returns the query for a validated request. */
    public static RangeQuery of(RangeRequest request) {
        return new RangeQuery(
                request.getKey().toByteArray(),
                request.getRangeEnd().toByteArray(),
                request.getRevision(),
                request.getLimit(),
                request.getKeysOnly(),
                request.getCountOnly(),
                filter(request),
                new RangeQuery.Sort(target(request), order(request)));
    }

    private static RangeQuery.RevisionFilter filter(RangeRequest request) {
        var filter = new RangeQuery.RevisionFilter(
                request.getMinModRevision(),
                request.getMaxModRevision(),
                request.getMinCreateRevision(),
                request.getMaxCreateRevision());
        return filter.equals(RangeQuery.RevisionFilter.NONE) ? RangeQuery.RevisionFilter.NONE : filter;
    }

    /** Returns a query for all keys of a range at the current revision. */
    static RangeQuery all(ByteString key, ByteString end) {
        return RangeQuery.range(key.toByteArray(), end.toByteArray());
    }

    private static RangeQuery.SortTarget target(RangeRequest request) {
        return switch (request.getSortTarget()) {
            case KEY, UNRECOGNIZED -> RangeQuery.SortTarget.KEY;
            case VERSION -> RangeQuery.SortTarget.VERSION;
            case CREATE -> RangeQuery.SortTarget.CREATE;
            case MOD -> RangeQuery.SortTarget.MOD;
            case VALUE -> RangeQuery.SortTarget.VALUE;
        };
    }

    private static RangeQuery.SortOrder order(RangeRequest request) {
        return switch (request.getSortOrder()) {
            case NONE, UNRECOGNIZED -> RangeQuery.SortOrder.NONE;
            case ASCEND -> RangeQuery.SortOrder.ASCEND;
            case DESCEND -> RangeQuery.SortOrder.DESCEND;
        };
    }
}
