/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import org.jspecify.annotations.Nullable;

/**
 * Reads the rest of a range at one revision, in key order and in pages of about 2 MiB. Immutable.
 *
 * <p>The etcd API limits the number of entries, not their size. Each limit is derived from the size of the previous
 * page, and a response that is still too large is refused and requested again with a lower limit.
 */
public final class RangePager {
    /** Sends a range request, and throws {@link RpcException} if it fails. */
    @FunctionalInterface
    public interface Reader {
        RangeResponse range(RangeRequest request, int maxResponseBytes);
    }

    /**
     * One response, which may have no entries.
     *
     * @param revision the revision that was read, which may be below the one in the header
     * @param rest null if this is the last page
     */
    public record RawPage(
            RangeResponse response, long revision, @Nullable RangePager rest) {}

    /** Reading this many keys takes about as long as a round trip. */
    public static final int KEYS_PER_ROUND_TRIP = 256;

    private static final int TARGET_BYTES = 2 << 20;
    private static final int LIMIT_FACTOR = 8;

    /** Lower in a heap below 128 MiB: a page is parsed and converted while the previous one is still in use. */
    private static final long MAX_LIMIT = Math.min(8192, Call.MAX_RESPONSE_BYTES >> 13);

    /** Its bounds are replaced by those of {@link #keys}. */
    private final RangeRequest request;

    private final PageRange keys;
    private final int maxBytes;

    /**
     * Starts at the beginning of a range. The first page has the count of the whole range.
     *
     * @param firstLimit replaces the limit of the request
     * @param maxBytes a larger response is discarded unread, unless it has only one entry
     */
    public RangePager(RangeRequest request, int firstLimit, int maxBytes) {
        this(
                request.toBuilder().setLimit(firstLimit).build(),
                PageRange.of(request.getKey(), request.getRangeEnd()),
                maxBytes);
    }

    private RangePager(RangeRequest request, PageRange keys, int maxBytes) {
        this.request = request;
        this.keys = keys;
        this.maxBytes = maxBytes;
    }

    /** Returns the key at which the next page starts. */
    public ByteString position() {
        return keys.key();
    }

    /** Skips the keys before one, or returns null if no others are left. It never goes back. */
    public @Nullable RangePager skipTo(ByteString key) {
        if (ByteString.unsignedLexicographicalComparator().compare(key, keys.key()) <= 0) {
            return this;
        }
        PageRange rest = keys.from(key);
        return rest == null ? null : new RangePager(request, rest, maxBytes);
    }

    /** Limits the next page. Later pages grow again. */
    public RangePager atMost(long entries) {
        long limit = Math.max(1, Math.min(entries, request.getLimit()));
        return new RangePager(request.toBuilder().setLimit(limit).build(), keys, maxBytes);
    }

    public boolean isSerializable() {
        return request.getSerializable();
    }

    /** Makes the next page and all later ones linearizable. */
    public RangePager linearizable() {
        return new RangePager(request.toBuilder().clearSerializable().build(), keys, maxBytes);
    }

    /** Reads the next page. */
    public RawPage read(Reader reader) {
        RangeRequest.Builder next = request.toBuilder().setKey(keys.key()).setRangeEnd(keys.end());
        long limit = next.getLimit();
        RangeResponse response;
        try {
            response = reader.range(next.build(), limit > 1 ? maxBytes : Call.MAX_RESPONSE_BYTES);
        } catch (RpcException e) {
            if (limit == 1 || !Errors.isResponseTooLarge(e.status())) {
                throw e;
            }
            return atMost(limit / LIMIT_FACTOR).read(reader);
        }
        if (next.getRevision() <= 0) {
            next.setRevision(response.getHeader().getRevision());
        }
        if (response.getMore()) {
            long fitting = limit * TARGET_BYTES / response.getSerializedSize();
            next.setLimit(Math.max(1, Math.min(fitting, Math.min(limit * LIMIT_FACTOR, MAX_LIMIT))));
        }
        PageRange rest = keys.next(response);
        return new RawPage(
                response, next.getRevision(), rest == null ? null : new RangePager(next.build(), rest, maxBytes));
    }
}
