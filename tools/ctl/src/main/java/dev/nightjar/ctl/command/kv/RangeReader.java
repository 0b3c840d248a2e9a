/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest.SortOrder;
import dev.nightjar.proto.etcdserverpb.RangeRequest.SortTarget;
import dev.nightjar.proto.etcdserverpb.RangeResponse;

/** Gets the result of a range request. A large range in key order is read in pages, in constant memory. */
record RangeReader(RangePager.Reader server) {
    private static final int MAX_ATTEMPTS = 3;

    /** @throws RpcException if the server refuses */
    RangeSpool read(RangeRequest request) {
        if (request.getRangeEnd().isEmpty()
                || request.getSortOrder() != SortOrder.NONE
                || request.getSortTarget() != SortTarget.KEY) {
            return readAtOnce(request);
        }
        try {
            return RangeSpool.of(server.range(request, RangePager.MAX_PAGE_BYTES));
        } catch (RpcException e) {
            if (!Errors.isResponseTooLarge(e.status())) {
                throw e;
            }
        }
        for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            try {
                return RangeSpool.of(spool -> readPages(new RangePager(server, request), request.getLimit(), spool));
            } catch (RpcException e) {
                // The revision of the first page may have been compacted, or be ahead of another endpoint.
                String error = e.status().getDescription();
                if (request.getRevision() != 0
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

    private static void readPages(RangePager pages, long limit, RangeSpool spool) {
        long remaining = limit > 0 ? limit : Long.MAX_VALUE;
        boolean more = false;
        for (boolean first = true; !more && pages.position() != null; first = false) {
            RangeResponse page = pages.next();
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
