/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.lease;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.v3lockpb.LockGrpc;
import dev.nightjar.proto.v3lockpb.LockRequest;
import dev.nightjar.proto.v3lockpb.LockResponse;
import dev.nightjar.proto.v3lockpb.UnlockRequest;
import dev.nightjar.proto.v3lockpb.UnlockResponse;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.Request;
import dev.nightjar.services.UnaryCall;

/** The Lock service, for clients without a locking library. See {@link LockQueue}. */
public final class LockServer implements MethodRegistry.Service {

    private final StoreReader store;
    private final HeaderWriter headers;
    private final LockQueue queue;

    public LockServer(StoreReader store, HeaderWriter headers, LockQueue queue) {
        this.store = store;
        this.headers = headers;
        this.queue = queue;
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.described(LockGrpc.getLockMethod(), AccessPolicy.LOCK_WITH_LEASE, this::lock);
        registry.described(LockGrpc.getUnlockMethod(), AccessPolicy.LOCK, this::unlock);
    }

    private Request lock(UnaryCall call, LockRequest request) {
        return queue.acquire(call, request.getName(), request.getLease(), ByteString.EMPTY, (entry, _) -> {
            if (store.range(RangeQuery.of(entry.key().toByteArray()).withCountOnly())
                            .count()
                    == 0) {
                LockQueue.fail(call, "mutex: session is expired");
            } else {
                call.respond(LockResponse.newBuilder()
                        .setHeader(header())
                        .setKey(entry.key())
                        .build());
            }
        });
    }

    private Request unlock(UnaryCall call, UnlockRequest request) {
        return LockQueue.delete(
                request.getKey(),
                _ -> call.respond(
                        UnlockResponse.newBuilder().setHeader(header()).build()));
    }

    private ResponseHeader header() {
        return headers.message(store.publishedRevision());
    }
}
