/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.ListEntry;
import dev.nightjar.proto.v1.ListKeysRequest;
import dev.nightjar.proto.v1.ListKeysResponse;
import java.util.Arrays;

/**
 * Produces the pages of {@code Keys.ListKeys} from keys-only Range requests, for a server that lacks that method. Not
 * thread-safe.
 *
 * <p>Each request starts after the last key or folder of the previous one. Its limit grows while the keys that it returns
 * are cheaper than a round trip for each entry, and shrinks among large folders.
 *
 * <p>etcd counts all keys of the requested range whatever the limit, so requesting the whole rest of the prefix would take
 * quadratic time. As in {@link dev.nightjar.clientcore.PageRange}, a request therefore covers only a
 * window: the keys that share some bytes with its start. The window narrows while it has many keys. When it is exhausted,
 * the adjacent one follows, which is wider if this one had few keys.
 */
final class RangeLister {

    /** Sends a range request, and throws {@link RpcException} if it fails. */
    @FunctionalInterface
    interface Reader {
        RangeResponse range(RangeRequest request, int maxResponseBytes);
    }

    /** Reading this many keys takes about as long as a round trip. */
    static final int KEYS_PER_ROUND_TRIP = 256;

    /** Counting this many keys takes about as long as a round trip. */
    private static final long CHEAP_COUNT = 5000;

    /** A window with fewer keys is probably still cheap to count if it is one byte wider. */
    private static final long FEW_KEYS = CHEAP_COUNT / 10;

    private static final int MAX_PAGE_KEYS = 8192;
    private static final int TARGET_PAGE_BYTES = 2 << 20;

    /** A larger response is discarded unread and requested again with one key. */
    private static final int MAX_PAGE_BYTES = 16 << 20;

    private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);

    private final Reader reader;
    private final int prefixLength;
    private final int depth;
    private final ByteString rangeEnd;
    private long revision;
    private ByteString start;
    private int pageKeys = KEYS_PER_ROUND_TRIP;

    /** The first key of the latest response that had any. */
    private ByteString previousFirst = ByteString.EMPTY;

    /** The number of bytes of {@link #start} that the keys of the window share. */
    private int windowLength;

    /** The number of keys in the window at its first request, or -1 before that. */
    private long windowKeys = -1;

    /** By how many bytes the previous window was widened. It doubles while windows are empty. */
    private int widening;

    /** Creates a lister for the prefix, start, revision and depth of a request. */
    RangeLister(Reader reader, ListKeysRequest request) {
        this.reader = reader;
        this.prefixLength = request.getPrefix().size();
        this.depth = request.getDepth();
        this.rangeEnd = KeyRange.prefixEnd(request.getPrefix());
        this.revision = request.getRevision();
        this.start = max(max(request.getPrefix(), request.getStart()), ZERO);
    }

    /** Returns the next page. Must not be called after a page without {@code next}. */
    ListKeysResponse nextPage() {
        ByteString end = windowLength <= prefixLength ? rangeEnd : KeyRange.prefixEnd(start.substring(0, windowLength));
        RangeResponse response = read(end);
        if (revision == 0) {
            revision = response.getHeader().getRevision();
        }
        ListKeysResponse.Builder page = ListKeysResponse.newBuilder().setRevision(revision);
        for (KeyValue kv : response.getKvsList()) {
            if (compare(kv.getKey(), start) >= 0) {
                ListEntry entry = entryOf(kv.getKey());
                page.addEntries(entry);
                start = entry.getFolder()
                        ? KeyRange.prefixEnd(entry.getKey())
                        : entry.getKey().concat(ZERO);
            }
        }
        if (windowKeys < 0) {
            windowKeys = response.getCount();
        }
        if (response.getMore()) {
            adaptLimit(response, page.getEntriesCount());
            narrow(response);
        } else if (end.equals(rangeEnd)) {
            return page.build();
        } else {
            startWindowAt(max(start, end));
        }
        if (response.getKvsCount() > 0) {
            previousFirst = response.getKvs(0).getKey();
        }
        return page.setNext(start).build();
    }

    private RangeResponse read(ByteString end) {
        RangeRequest.Builder request = RangeRequest.newBuilder()
                .setKey(start)
                .setRangeEnd(end)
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

    /** Narrows a large window to the keys that resemble those of the last two pages. */
    private void narrow(RangeResponse response) {
        windowLength = Math.min(windowLength, start.size());
        if (response.getCount() > CHEAP_COUNT) {
            int shared = Arrays.mismatch(previousFirst.toByteArray(), start.toByteArray());
            if (shared > windowLength) {
                windowLength = shared;
                windowKeys = -1;
            }
        }
    }

    private void startWindowAt(ByteString key) {
        if (windowKeys == 0) {
            widening = Math.max(1, 2 * widening);
        } else {
            widening = windowKeys < FEW_KEYS ? 1 : 0;
        }
        start = key;
        windowLength = Math.max(0, Math.min(windowLength, key.size()) - widening);
        windowKeys = -1;
    }

    private static ByteString max(ByteString one, ByteString other) {
        return compare(one, other) >= 0 ? one : other;
    }

    private static int compare(ByteString one, ByteString other) {
        return ByteString.unsignedLexicographicalComparator().compare(one, other);
    }
}
