/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.RangePager;
import dev.nightjar.clientcore.RangePager.RawPage;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.ListEntry;
import dev.nightjar.proto.v1.ListKeysRequest;
import dev.nightjar.proto.v1.ListKeysResponse;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Produces the pages of {@code Keys.ListKeys} from keys-only Range requests, for a server that lacks that method. Not
 * thread-safe.
 *
 * <p>Each request starts after the last key or folder of the previous one. Its limit grows while the keys that it returns
 * are cheaper than a round trip for each entry, and shrinks among large folders.
 */
final class RangeLister {

    private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);

    private final RangePager.Reader reader;
    private final int prefixLength;
    private final int depth;

    /** Null after the last page. */
    private @Nullable RangePager pager;

    /** Creates a lister for the prefix, start, revision and depth of a request. */
    RangeLister(RangePager.Reader reader, ListKeysRequest request) {
        this.reader = reader;
        this.prefixLength = request.getPrefix().size();
        this.depth = request.getDepth();
        this.pager = new RangePager(
                RangeRequest.newBuilder()
                        .setKey(max(max(request.getPrefix(), request.getStart()), ZERO))
                        .setRangeEnd(KeyRange.prefixEnd(request.getPrefix()))
                        .setRevision(request.getRevision())
                        .setKeysOnly(true)
                        .build(),
                RangePager.KEYS_PER_ROUND_TRIP,
                RangeReader.MAX_PAGE_BYTES);
    }

    /** Returns the next page. Must not be called after a page without {@code next}. */
    ListKeysResponse nextPage() {
        RawPage read = Objects.requireNonNull(pager).read(reader);
        RangeResponse response = read.response();
        ListKeysResponse.Builder page = ListKeysResponse.newBuilder().setRevision(read.revision());
        ByteString start = ZERO;
        for (KeyValue kv : response.getKvsList()) {
            if (compare(kv.getKey(), start) >= 0) {
                ListEntry entry = entryOf(kv.getKey());
                page.addEntries(entry);
                start = entry.getFolder()
                        ? KeyRange.prefixEnd(entry.getKey())
                        : entry.getKey().concat(ZERO);
            }
        }
        RangePager rest = read.rest();
        if (rest != null && response.getMore()) {
            // A round trip's worth of keys for each entry, so the keys read follow the entries.
            rest = rest.atMost((long) page.getEntriesCount() * RangePager.KEYS_PER_ROUND_TRIP);
        }
        pager = rest == null ? null : rest.skipTo(start);
        return page.setNext(pager == null ? ByteString.EMPTY : pager.position()).build();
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

    private static ByteString max(ByteString one, ByteString other) {
        return compare(one, other) >= 0 ? one : other;
    }

    private static int compare(ByteString one, ByteString other) {
        return ByteString.unsignedLexicographicalComparator().compare(one, other);
    }
}
