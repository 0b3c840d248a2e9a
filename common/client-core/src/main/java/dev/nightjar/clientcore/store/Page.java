/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import dev.nightjar.Bytes;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Scan;
import dev.nightjar.StoreObserver.Observation;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.RangePager;
import dev.nightjar.clientcore.RangePager.RawPage;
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

/** Consecutive entries of a range, from which the rest can be read at the same revision. Immutable. */
final class Page implements Scan {
    private static final int MAX_BYTES = 8 << 20;
    private static final int FIRST_LIMIT = 16;

    private final Rpc rpc;
    private final Messages messages;
    private final Result.Range result;

    /** Null if this is the last page. */
    private final @Nullable RangePager rest;

    private Page(Rpc rpc, Messages messages, RawPage page) {
        this.rpc = rpc;
        this.messages = messages;
        result = messages.result(page.response(), page.revision());
        rest = page.rest();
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
        return fetch(rpc, messages, new RangePager(messages.request(read), FIRST_LIMIT, MAX_BYTES));
    }

    private static Page fetch(Rpc rpc, Messages messages, RangePager pager) {
        Observation observation = rpc.observers().start("scan");
        try {
            Page page = new Page(rpc, messages, read(rpc, pager, observation.traceContext()));
            observation.end(null);
            return page;
        } catch (RuntimeException | Error e) {
            observation.end(e);
            throw e;
        }
    }

    private static RawPage read(Rpc rpc, RangePager pager, Map<String, String> traceContext) {
        boolean requireLeader = rpc.router().failsOver() && !pager.isSerializable();
        try {
            return pager.read((range, maxBytes) -> {
                Request request = Request.of(KVGrpc.getRangeMethod(), range, Request.Kind.PAGE, requireLeader)
                        .withTraceContext(traceContext)
                        .withMaxResponseBytes(maxBytes);
                return Rpc.parse(RangeResponse.parser(), rpc.await(request).message());
            });
        } catch (RpcException e) {
            if (pager.isSerializable() && Errors.FUTURE_REVISION.equals(e.getMessage())) {
                // The client may have failed over to a member that lags.
                return read(rpc, pager.linearizable(), traceContext);
            }
            throw rpc.convert(e);
        }
    }

    List<KeyValue> entries() {
        return result.entries();
    }

    /** Reads the next page that may have selected keys, or returns null at the end. */
    @Nullable
    Page next(Selection selection) {
        Bytes from = rest == null ? null : selection.seek(messages.strip(rest.position()));
        RangePager pager = rest == null || from == null ? null : rest.skipTo(messages.key(from));
        if (pager == null) {
            return null;
        }
        // If the second half of this page could have been skipped, a longer page would mostly be wasted as well.
        boolean wasted = result.more()
                && Objects.equals(
                        from, selection.seek(entries().get(entries().size() / 2).key()));
        return fetch(rpc, messages, wasted ? pager.atMost(RangePager.KEYS_PER_ROUND_TRIP) : pager);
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
                while (!remaining.hasNext() && page.rest != null) {
                    page = fetch(rpc, messages, page.rest);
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
