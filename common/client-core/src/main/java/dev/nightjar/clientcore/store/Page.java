/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import dev.nightjar.Bytes;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Scan;
import dev.nightjar.StoreObserver.Observation;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.PageRange;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.clientcore.Selection;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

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
    private static final int LIMIT_FACTOR = 8;

    /** Reading this many entries costs about as much as another request. */
    private static final int SKIPPING_LIMIT = 256;

    /** Lower in a heap below 128 MiB: a page is parsed and converted while the previous one is still in use. */
    private static final long MAX_LIMIT = Math.min(8192, Call.MAX_RESPONSE_BYTES >> 13);

    private final Rpc rpc;
    private final Messages messages;
    private final Op.Range read;
    private final Result.Range result;
    private final int bytes;

    /** Null if this is the last page. */
    private final @Nullable PageRange rest;

    private Page(Rpc rpc, Messages messages, Op.Range read, PageRange keys, byte[] message) {
        this.rpc = rpc;
        this.messages = messages;
        this.read = read;
        RangeResponse response = Rpc.parse(RangeResponse.parser(), message);
        result = messages.result(
                response,
                read.revision() > 0 ? read.revision() : response.getHeader().getRevision());
        bytes = message.length;
        rest = keys.next(response, messages.namespaceBytes());
    }

    static Page first(Rpc rpc, Messages messages, Op.Range read) {
        if (read.limit() > 0
                || read.descending()
                || read.sort() != Op.Range.Sort.KEY
                || read.content() == Op.Range.Content.COUNT_ONLY) {
            throw new IllegalArgumentException(
                    "a scan returns all entries in ascending key order, so it cannot have a limit or"
                            + " another order, or only count");
        }
        PageRange keys = PageRange.of(
                Messages.wrap(read.range().key()), Messages.wrap(read.range().end()));
        return fetch(rpc, messages, read.withLimit(FIRST_LIMIT), keys);
    }

    private static Page fetch(Rpc rpc, Messages messages, Op.Range read, PageRange keys) {
        Observation observation = rpc.observers().start("scan");
        try {
            Page page = request(rpc, messages, read, keys, observation.traceContext());
            observation.end(null);
            return page;
        } catch (RuntimeException | Error e) {
            observation.end(e);
            throw e;
        }
    }

    private static Page request(
            Rpc rpc, Messages messages, Op.Range read, PageRange keys, Map<String, String> traceContext) {
        boolean requireLeader = rpc.router().failsOver() && !read.serializable();
        Request request = Request.of(KVGrpc.getRangeMethod(), messages.request(read), Request.Kind.PAGE, requireLeader)
                .withTraceContext(traceContext);
        try {
            return new Page(
                    rpc,
                    messages,
                    read,
                    keys,
                    rpc.await(request.withMaxResponseBytes(read.limit() > 1 ? MAX_BYTES : Call.MAX_RESPONSE_BYTES))
                            .message());
        } catch (RpcException e) {
            if (read.serializable() && Errors.FUTURE_REVISION.equals(e.getMessage())) {
                // The client may have failed over to a member that lags.
                return request(
                        rpc,
                        messages,
                        new Op.Range(
                                read.range(), read.revision(), read.limit(), read.sort(), false, read.content(), false),
                        keys,
                        traceContext);
            }
            if (read.limit() == 1 || !Errors.isResponseTooLarge(e.status())) {
                throw rpc.convert(e);
            }
            return request(rpc, messages, read.withLimit(Math.max(1, read.limit() / LIMIT_FACTOR)), keys, traceContext);
        }
    }

    List<KeyValue> entries() {
        return result.entries();
    }

    private boolean hasNext() {
        return rest != null;
    }

    /** Reads the next page that may have selected keys, or returns null at the end. */
    @Nullable
    Page next(Selection selection) {
        Bytes from = rest == null ? null : selection.seek(Messages.bytes(rest.key()));
        PageRange keys = rest == null || from == null ? null : rest.from(Messages.wrap(from));
        if (keys == null) {
            return null;
        }
        // If the second half of this page could have been skipped, a longer page would mostly be wasted as well.
        boolean wasted = !entries().isEmpty()
                && Objects.equals(
                        from, selection.seek(entries().get(entries().size() / 2).key()));
        return next(keys, wasted ? SKIPPING_LIMIT : MAX_LIMIT);
    }

    /** Reads the next page, which may be empty. */
    private Page next(PageRange keys, long maxLimit) {
        long size = entries().size();
        long limit = result.more()
                ? Math.max(1, Math.min(size * TARGET_BYTES / bytes, Math.min(size * LIMIT_FACTOR, maxLimit)))
                : read.limit();
        var range = new KeyRange(Messages.bytes(keys.key()), Messages.bytes(keys.end()));
        var next = new Op.Range(range, revision(), limit, read.sort(), false, read.content(), read.serializable());
        return fetch(rpc, messages, next, keys);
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
                while (!remaining.hasNext() && page.hasNext()) {
                    page = page.next(Objects.requireNonNull(page.rest), MAX_LIMIT);
                    remaining = page.entries().iterator();
                }
                return remaining.hasNext();
            }

            @Override
            public KeyValue next() {
                if (!hasNext()) {
                    throw new NoSuchElementException();
                }
                return remaining.next();
            }
        };
    }
}
