/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import dev.nightjar.clientcore.PageRange;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.Status;
import java.util.ArrayDeque;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/** Reads a range in key order, in pages whose length adapts to the values. Not thread-safe. */
public final class RangeScanner {

    /** Sends a range request. A failure must have the gRPC status among its causes. */
    @FunctionalInterface
    public interface Reader {
        RangeResponse range(RangeRequest.Builder request, int maxResponseBytes);
    }

    private static final int INITIAL_PAGE_KEYS = 8;
    private static final int MAX_PAGE_KEYS = 2048;
    private static final int TARGET_PAGE_BYTES = 2 << 20;

    /** A larger response is discarded unread and requested again with fewer keys. */
    private static final int MAX_PAGE_BYTES = 16 << 20;

    private final Reader reader;
    private final long revision;
    private final Queue<KeyValue> page = new ArrayDeque<>();
    private int pageKeys = INITIAL_PAGE_KEYS;

    /** Null after the last page. */
    private @Nullable PageRange keys;

    /** Creates a scanner that reads at {@code revision}, or each page at the current revision if that is 0. */
    public RangeScanner(Reader reader, KeyRange range, long revision) {
        this.reader = reader;
        this.revision = revision;
        this.keys = PageRange.of(range.key(), range.end());
    }

    /** Returns the next key-value pair, or null at the end of the range. */
    public @Nullable KeyValue next() {
        while (page.isEmpty() && keys != null) {
            try {
                readPage(keys);
            } catch (RuntimeException e) {
                if (!RpcErrors.isTooLarge(Status.fromThrowable(e)) || pageKeys == 1) {
                    throw e;
                }
                pageKeys = 1;
            }
        }
        return page.poll();
    }

    private void readPage(PageRange range) {
        RangeResponse response = reader.range(
                RangeRequest.newBuilder()
                        .setKey(range.key())
                        .setRangeEnd(range.end())
                        .setRevision(revision)
                        .setLimit(pageKeys),
                pageKeys == 1 ? Integer.MAX_VALUE : MAX_PAGE_BYTES);
        page.addAll(response.getKvsList());
        keys = range.next(response, 0);
        if (response.getMore()) {
            long fitting = (long) pageKeys * TARGET_PAGE_BYTES / response.getSerializedSize();
            pageKeys = Math.clamp(fitting, 1, Math.min(2 * pageKeys, MAX_PAGE_KEYS));
        }
    }
}
