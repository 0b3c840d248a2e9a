/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import com.google.protobuf.ByteString;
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
    private final ByteString end;
    private final long revision;
    private final Queue<KeyValue> page = new ArrayDeque<>();
    private ByteString nextKey;
    private int pageKeys = INITIAL_PAGE_KEYS;
    private boolean more = true;

    /** Creates a scanner that reads at {@code revision}, or each page at the current revision if that is 0. */
    public RangeScanner(Reader reader, KeyRange range, long revision) {
        this.reader = reader;
        this.end = range.end();
        this.revision = revision;
        this.nextKey = range.key();
    }

    /** Returns the next key-value pair, or null at the end of the range. */
    public @Nullable KeyValue next() {
        while (page.isEmpty() && more) {
            try {
                readPage();
            } catch (RuntimeException e) {
                if (!RpcErrors.isTooLarge(Status.fromThrowable(e)) || pageKeys == 1) {
                    throw e;
                }
                pageKeys = 1;
            }
        }
        return page.poll();
    }

    private void readPage() {
        RangeResponse response = reader.range(
                RangeRequest.newBuilder()
                        .setKey(nextKey)
                        .setRangeEnd(end)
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
