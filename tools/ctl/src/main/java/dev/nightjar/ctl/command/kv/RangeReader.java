/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.RangePager;
import dev.nightjar.clientcore.RangePager.RawPage;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest.SortOrder;
import dev.nightjar.proto.etcdserverpb.RangeRequest.SortTarget;
import dev.nightjar.proto.etcdserverpb.RangeResponse;

/** Gets the result of a range request. A large range in key order is read in pages, in constant memory. */
record RangeReader(RangePager.Reader server) {
    /** A larger response is discarded unread. */
    static final int MAX_PAGE_BYTES = 4 << 20;

    private static final int MAX_ATTEMPTS = 3;

    /** @throws RpcException if the server refuses */
    RangeSpool read(RangeRequest request) {
        if (request.getRangeEnd().isEmpty()
                || request.getSortOrder() != SortOrder.NONE
                || request.getSortTarget() != SortTarget.KEY) {
            return readAtOnce(request);
        }
        try {
            return RangeSpool.of(server.range(request, MAX_PAGE_BYTES));
        } catch (RpcException e) {
            if (!Errors.isResponseTooLarge(e.status())) {
                throw e;
            }
        }
        for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            try {
                return RangeSpool.of(spool -> readPages(request, spool));
            } catch (RpcException e) {
                // The revision of the first page may have been compacted, or be ahead of another endpoint.
                String error = e.status().getDescription();
                if (request.getRevision() > 0
                        || !(Errors.COMPACTED.equals(error) || Errors.FUTURE_REVISION.equals(error))) {
                    throw e;
                }
            }
        }
        return readAtOnce(request); // no compaction can overtake a single response
    }

    RangeSpool readAtOnce(RangeRequest request) {
        return RangeSpool.of(server.range(request, Integer.MAX_VALUE));
    }

    private void readPages(RangeRequest request, RangeSpool spool) {
        RangePager pager = new RangePager(request, RangePager.KEYS_PER_ROUND_TRIP, MAX_PAGE_BYTES);
        long remaining = request.getLimit() > 0 ? request.getLimit() : Long.MAX_VALUE;
        boolean more = false;
        for (boolean first = true; !more && pager != null; first = false) {
            RawPage read = pager.read(server);
            pager = read.rest();
            RangeResponse page = read.response();
            int wanted = (int) Math.min(remaining, page.getKvsCount());
            remaining -= wanted;
            more = wanted < page.getKvsCount();
            RangeResponse.Builder chunk = first ? page.toBuilder().clearKvs() : RangeResponse.newBuilder();
            spool.add(chunk.addAllKvs(page.getKvsList().subList(0, wanted))
                    .setMore(more)
                    .build());
        }
    }
}
