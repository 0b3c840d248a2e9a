/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.PageRange;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Reads a range at one revision, in key order and in pages of about 2 MiB. Not thread-safe. */
final class RangePager {
    /** Sends a range request, and throws {@link RpcException} if it fails. */
    @FunctionalInterface
    interface Reader {
        RangeResponse range(RangeRequest request, int maxResponseBytes);
    }

    /** Reading this many keys takes about as long as a round trip. */
    static final int KEYS_PER_ROUND_TRIP = 256;

    /** A larger response is discarded unread and requested again with one key. */
    static final int MAX_PAGE_BYTES = 4 << 20;

    private static final int MAX_PAGE_KEYS = 8192;
    private static final int TARGET_PAGE_BYTES = 2 << 20;

    private final Reader reader;
    private final RangeRequest.Builder request;
    private @Nullable PageRange rest;
    private int pageKeys = KEYS_PER_ROUND_TRIP;

    /** The limit of the request is ignored. */
    RangePager(Reader reader, RangeRequest request) {
        this.reader = reader;
        this.request = request.toBuilder();
        rest = PageRange.of(request.getKey(), request.getRangeEnd());
    }

    /** Returns the first key of the next page, or null after the last page. */
    @Nullable
    ByteString position() {
        return rest == null ? null : rest.key();
    }

    /** Returns the revision of the pages, once the first has been read. */
    long revision() {
        return request.getRevision();
    }

    /** Continues at a key, unless that is before the {@link #position}. */
    void skipTo(ByteString key) {
        if (rest != null && ByteString.unsignedLexicographicalComparator().compare(key, rest.key()) > 0) {
            rest = rest.from(key);
        }
    }

    /** Limits the next page. Later pages grow again. */
    void limit(long keys) {
        pageKeys = Math.clamp(keys, 1, pageKeys);
    }

    /** Returns the next page, which may be empty. The first one has the count of the whole range. */
    RangeResponse next() {
        PageRange keys = Objects.requireNonNull(rest);
        request.setKey(keys.key()).setRangeEnd(keys.end());
        RangeResponse page = read();
        if (request.getRevision() == 0) {
            request.setRevision(page.getHeader().getRevision());
        }
        if (page.getMore()) {
            long fitting = (long) pageKeys * TARGET_PAGE_BYTES / page.getSerializedSize();
            pageKeys = Math.clamp(fitting, 1, Math.min(4 * pageKeys, MAX_PAGE_KEYS));
        }
        rest = keys.next(page, 0);
        return page;
    }

    private RangeResponse read() {
        try {
            return reader.range(request.setLimit(pageKeys).build(), MAX_PAGE_BYTES);
        } catch (RpcException e) {
            if (!Errors.isResponseTooLarge(e.status())) {
                throw e;
            }
            pageKeys = 1;
            return reader.range(request.setLimit(pageKeys).build(), Integer.MAX_VALUE);
        }
    }
}
