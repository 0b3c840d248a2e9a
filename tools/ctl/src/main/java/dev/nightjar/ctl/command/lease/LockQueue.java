/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.lease;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.RangeRequest.SortOrder;
import dev.nightjar.api.etcdserverpb.RangeRequest.SortTarget;
import dev.nightjar.api.etcdserverpb.RangeResponse;
import dev.nightjar.api.etcdserverpb.WatchCreateRequest;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.ctl.client.BlockingWatch;
import dev.nightjar.ctl.client.Connection;
import dev.nightjar.ctl.client.KeyRange;
import dev.nightjar.ctl.client.RawText;
import dev.nightjar.ctl.client.RpcErrors;
import dev.nightjar.ctl.command.Console;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * The queue of candidates for a lock or election, compatible with etcd's {@code concurrency} package. Each candidate
 * writes a key {@code NAME/LEASE} attached to its own lease, and the key with the lowest create revision is the owner.
 *
 * <pre>
 *   jobs/32695410dcc0ca06   created at 5   owner
 *   jobs/32695410dcc0ca0a   created at 8   watches its predecessor, rechecks when it is deleted
 *   jobs/32695410dcc0ca0f   created at 9   watches its predecessor, rechecks when it is deleted
 * </pre>
 *
 * <p>After the first successful read, reads are retried indefinitely while the cluster is unavailable. Not thread-safe.
 */
final class LockQueue {

    private static final Duration RETRY_DELAY = Duration.ofMillis(100);

    private final Connection connection;
    private final Console console;
    private final String name;
    private final CompletableFuture<?> aborted;
    private boolean hasConnected;

    /**
     * Creates a view of the queue without sending a request.
     *
     * @param aborted completed by any thread to abort waiting
     */
    LockQueue(Connection connection, Console console, String name, CompletableFuture<?> aborted) {
        this.connection = connection;
        this.console = console;
        this.name = name;
        this.aborted = aborted;
    }

    /** Returns the candidate key for a lease. */
    ByteString key(long lease) {
        return RawText.bytes(name + "/" + Long.toHexString(lease));
    }

    /** Returns the range of all candidate keys. */
    KeyRange keys() {
        return KeyRange.prefix(name + "/");
    }

    /** Returns the owner's key. The response is empty if the queue is empty or waiting was aborted. */
    RangeResponse first() {
        return find(RangeRequest.newBuilder().setSortOrder(SortOrder.ASCEND));
    }

    /**
     * Returns the newest key created before a revision. The response is empty if there is none or waiting was aborted.
     */
    RangeResponse predecessor(long createRevision) {
        return find(RangeRequest.newBuilder().setSortOrder(SortOrder.DESCEND).setMaxCreateRevision(createRevision - 1));
    }

    private RangeResponse find(RangeRequest.Builder request) {
        request.setKey(keys().key())
                .setRangeEnd(keys().end())
                .setSortTarget(SortTarget.CREATE)
                .setLimit(1);
        while (!aborted.isDone()) {
            try {
                RangeResponse found = connection.kv().range(request.build());
                hasConnected = true;
                return found;
            } catch (StatusRuntimeException e) {
                if (!hasConnected || !RpcErrors.isUnavailable(e.getStatus())) {
                    throw e;
                }
                console.pause().accept(RETRY_DELAY);
            }
        }
        return RangeResponse.getDefaultInstance();
    }

    /**
     * Blocks until a response matches, the watch fails or waiting is aborted. The caller must then read the queue
     * again.
     */
    void watch(WatchCreateRequest.Builder watcher, Predicate<WatchResponse> stopCondition) throws InterruptedException {
        if (aborted.isDone()) {
            return;
        }
        try (BlockingWatch watch = connection.watch(watcher)) {
            var _ = aborted.whenComplete((result, failure) -> watch.cancel());
            var response = watch.next();
            while (response.isPresent() && !stopCondition.test(response.get())) {
                response = watch.next();
            }
            if (response.isEmpty() && !aborted.isDone()) {
                console.pause().accept(RETRY_DELAY);
            }
        }
    }
}
