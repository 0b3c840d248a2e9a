/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Scan;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import java.util.Iterator;
import java.util.List;

/**
 * Consecutive entries of a range, from which the rest can be read at the same revision. Immutable.
 *
 * <p>The etcd API limits the number of entries, not their size. Each limit is derived from the size of the previous
 * page, and a response that is still too large is refused and requested again with a lower limit.
 */
final class Page implements Scan {
    private static final int TARGET_BYTES = 2 << 20;
    private static final int MAX_BYTES = 8 << 20;
    private static final int FIRST_LIMIT = 16;
    private static final int MAX_LIMIT = 8192;
    private static final int LIMIT_FACTOR = 8;

    private final Rpc rpc;
    private final Messages messages;
    private final Op.Range read;
    private final Result.Range result;
    private final int bytes;

    private Page(Rpc rpc, Messages messages, Op.Range read, byte[] message) {
        this.rpc = rpc;
        this.messages = messages;
        this.read = read;
        RangeResponse response = Rpc.parse(RangeResponse.parser(), message);
        result = messages.result(
                response,
                read.revision() > 0 ? read.revision() : response.getHeader().getRevision());
        bytes = message.length;
    }

    static Page first(Rpc rpc, Messages messages, Op.Range read) {
        if (read.limit() > 0
                || read.descending()
                || read.sort() != Op.Range.Sort.KEY
                || read.content() == Op.Range.Content.COUNT_ONLY) {
            throw new IllegalArgumentException("a scan returns all entries in ascending key order");
        }
        return fetch(rpc, messages, read.withLimit(FIRST_LIMIT));
    }

    private static Page fetch(Rpc rpc, Messages messages, Op.Range read) {
        boolean requireLeader = rpc.router().failsOver() && !read.serializable();
        Request request = Request.of(KVGrpc.getRangeMethod(), messages.request(read), Request.Kind.PAGE, requireLeader);
        try {
            return new Page(
                    rpc,
                    messages,
                    read,
                    rpc.await(read.limit() > 1 ? request.withMaxResponseBytes(MAX_BYTES) : request)
                            .message());
        } catch (RpcException e) {
            if (read.serializable() && Errors.FUTURE_REVISION.equals(e.getMessage())) {
                // The client may have failed over to a member that lags.
                return fetch(
                        rpc,
                        messages,
                        new Op.Range(
                                read.range(),
                                read.revision(),
                                read.limit(),
                                read.sort(),
                                false,
                                read.content(),
                                false));
            }
            if (read.limit() == 1 || !Errors.isResponseTooLarge(e.status())) {
                throw rpc.convert(e);
            }
            return fetch(rpc, messages, read.withLimit(Math.max(1, read.limit() / LIMIT_FACTOR)));
        }
    }

    List<KeyValue> entries() {
        return result.entries();
    }

    boolean hasNext() {
        return result.more();
    }

    Page next() {
        long size = entries().size();
        long limit = Math.max(1, Math.min(size * TARGET_BYTES / bytes, Math.min(size * LIMIT_FACTOR, MAX_LIMIT)));
        var rest = new KeyRange(
                Messages.successor(entries().get((int) size - 1).key()),
                read.range().end());
        var next = new Op.Range(rest, revision(), limit, read.sort(), false, read.content(), read.serializable());
        return fetch(rpc, messages, next);
    }

    @Override
    public long revision() {
        return result.revision();
    }

    /** Iterates over this page and all later ones. */
    @Override
    public Iterator<KeyValue> iterator() {
        return new Iterator<>() {
            private Page page = Page.this;
            private Iterator<KeyValue> remaining = entries().iterator();

            @Override
            public boolean hasNext() {
                return remaining.hasNext() || page.hasNext();
            }

            @Override
            public KeyValue next() {
                if (!remaining.hasNext() && page.hasNext()) {
                    page = page.next();
                    remaining = page.entries().iterator();
                }
                return remaining.next();
            }
        };
    }
}
