/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.PageRange;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.ListEntry;
import dev.nightjar.proto.v1.ListKeysRequest;
import dev.nightjar.proto.v1.ListKeysResponse;

/**
 * Produces the pages of {@code Keys.ListKeys} from keys-only Range requests, for a server that lacks that method. Not
 * thread-safe.
 *
 * <p>Each request starts after the last key or folder of the previous one. Its limit grows while the keys that it returns
 * are cheaper than a round trip for each entry, and shrinks among large folders.
 */
final class RangeLister {

    /** Sends a range request, and throws {@link RpcException} if it fails. */
    @FunctionalInterface
    interface Reader {
        RangeResponse range(RangeRequest request, int maxResponseBytes);
    }

    /** Reading this many keys takes about as long as a round trip. */
    static final int KEYS_PER_ROUND_TRIP = 256;

    private static final int MAX_PAGE_KEYS = 8192;
    private static final int TARGET_PAGE_BYTES = 2 << 20;

    /** A larger response is discarded unread and requested again with one key. */
    private static final int MAX_PAGE_BYTES = 16 << 20;

    private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);

    private final Reader reader;
    private final int prefixLength;
    private final int depth;
    private long revision;
    private PageRange keys;
    private int pageKeys = KEYS_PER_ROUND_TRIP;

    /** Creates a lister for the prefix, start, revision and depth of a request. */
    RangeLister(Reader reader, ListKeysRequest request) {
        this.reader = reader;
        this.prefixLength = request.getPrefix().size();
        this.depth = request.getDepth();
        this.revision = request.getRevision();
        this.keys = PageRange.of(
                max(max(request.getPrefix(), request.getStart()), ZERO), KeyRange.prefixEnd(request.getPrefix()));
    }

    /** Returns the next page. Must not be called after a page without {@code next}. */
    ListKeysResponse nextPage() {
        RangeResponse response = read();
        if (revision == 0) {
            revision = response.getHeader().getRevision();
        }
        ListKeysResponse.Builder page = ListKeysResponse.newBuilder().setRevision(revision);
        ByteString start = keys.key();
        for (KeyValue kv : response.getKvsList()) {
            if (compare(kv.getKey(), start) >= 0) {
                ListEntry entry = entryOf(kv.getKey());
                page.addEntries(entry);
                start = entry.getFolder()
                        ? KeyRange.prefixEnd(entry.getKey())
                        : entry.getKey().concat(ZERO);
            }
        }
        if (response.getMore()) {
            adaptLimit(response, page.getEntriesCount());
        }
        PageRange rest = keys.next(response, 0);
        rest = rest == null ? null : rest.from(max(start, rest.key()));
        if (rest != null) {
            keys = rest;
            page.setNext(rest.key());
        }
        return page.build();
    }

    private RangeResponse read() {
        RangeRequest.Builder request = RangeRequest.newBuilder()
                .setKey(keys.key())
                .setRangeEnd(keys.end())
                .setRevision(revision)
                .setKeysOnly(true);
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

    private ListEntry entryOf(ByteString key) {
        int levels = depth;
        for (int i = Math.max(1, prefixLength); i < key.size(); i++) {
            if (key.byteAt(i) == '/' && --levels == 0) {
                return ListEntry.newBuilder()
                        .setKey(key.substring(0, i + 1))
                        .setFolder(true)
                        .build();
            }
        }
        return ListEntry.newBuilder().setKey(key).build();
    }

    /** Allows a round trip's worth of keys for each entry, so the keys that are read follow the entries. */
    private void adaptLimit(RangeResponse response, int entries) {
        long worthwhile = (long) entries * KEYS_PER_ROUND_TRIP;
        long fitting = (long) pageKeys * TARGET_PAGE_BYTES / response.getSerializedSize();
        pageKeys = Math.clamp(Math.min(worthwhile, fitting), 1, Math.min(4 * pageKeys, MAX_PAGE_KEYS));
    }

    private static ByteString max(ByteString one, ByteString other) {
        return compare(one, other) >= 0 ? one : other;
    }

    private static int compare(ByteString one, ByteString other) {
        return ByteString.unsignedLexicographicalComparator().compare(one, other);
    }
}
