/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.RangeResponse;
import dev.nightjar.api.mvccpb.KeyValue;
import java.util.ArrayDeque;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/** Reads the mirrored range of a cluster in key order, in pages whose length adapts to the values. Not thread-safe. */
final class RangeScanner {

    private static final int INITIAL_PAGE_KEYS = 8;
    private static final int MAX_PAGE_KEYS = 2048;
    private static final int TARGET_PAGE_BYTES = 2 << 20;

    /** A larger response is discarded unread and requested again with fewer keys. */
    private static final int MAX_PAGE_BYTES = 16 << 20;

    private final ClusterClient cluster;
    private final long revision;
    private final Queue<KeyValue> page = new ArrayDeque<>();
    private ByteString nextKey;
    private int pageKeys = INITIAL_PAGE_KEYS;
    private boolean more = true;

    /** Creates a scanner that reads at {@code revision}, or each page at the current revision if that is 0. */
    RangeScanner(ClusterClient cluster, long revision) {
        this.cluster = cluster;
        this.revision = revision;
        this.nextKey = cluster.range().key();
    }

    /** Returns the next key-value pair, or null at the end of the range. */
    @Nullable
    KeyValue next() {
        while (page.isEmpty() && more) {
            try {
                readPage();
            } catch (ClusterException e) {
                if (e.kind() != ClusterException.Kind.TOO_LARGE || pageKeys == 1) {
                    throw e;
                }
                pageKeys = 1;
            }
        }
        return page.poll();
    }

    private void readPage() {
        RangeResponse response = cluster.range(
                RangeRequest.newBuilder()
                        .setKey(nextKey)
                        .setRangeEnd(cluster.range().end())
                        .setRevision(revision)
                        .setLimit(pageKeys),
                pageKeys == 1 ? Integer.MAX_VALUE : MAX_PAGE_BYTES);
        page.addAll(response.getKvsList());
        more = response.getMore();
        if (more) {
            nextKey = response.getKvsList().getLast().getKey().concat(ByteString.copyFrom(new byte[1]));
            long fitting = (long) pageKeys * TARGET_PAGE_BYTES / response.getSerializedSize();
            pageKeys = Math.clamp(fitting, 1, Math.min(2 * pageKeys, MAX_PAGE_KEYS));
        }
    }
}
