/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import dev.nightjar.mvcc.FolderScan;
import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.proto.v1.KeysGrpc;
import dev.nightjar.proto.v1.ListKeysRequest;
import dev.nightjar.proto.v1.ListKeysResponse;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.ReadResult;
import dev.nightjar.services.Request;
import dev.nightjar.services.RequestPipeline;
import dev.nightjar.services.ResponseSize;
import dev.nightjar.services.Statuses;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.Access;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.CallAccount;
import io.grpc.Status;
import java.util.function.Supplier;

/**
 * The {@code nightjar.v1.Keys} service. It admits a request as {@link KvServer} admits a Range. A small page that takes
 * one step of a {@link FolderScan} is built on the event loop, and any other on a reader thread. Thread-safe.
 */
public final class KeysServer implements MethodRegistry.Service {

    /** About 4,000 short keys, which makes the round trip a small part of a page's time. */
    private static final int MAX_PAGE_BYTES = 512 << 10;

    private static final ReadResult NOT_INLINE = new ReadResult.TooLarge(0);

    private final ReadPath reads;
    private final RaftStatus raft;

    public KeysServer(ReadPath reads, RaftStatus raft) {
        this.reads = reads;
        this.raft = raft;
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.described(KeysGrpc.getListKeysMethod(), AccessPolicy.USER, this::listKeys);
    }

    private Request listKeys(UnaryCall call, ListKeysRequest request) {
        if (request.getRevision() < 0 || request.getDepth() < 0 || request.getLimit() < 0) {
            return invalid(call, "revision, depth and limit must not be negative");
        }
        KeyRange range = FolderScan.rangeOf(request);
        if (range == null) {
            return invalid(call, "start and end exclude all keys with the prefix");
        }
        Authorization.Check mayRead = permissions ->
                permissions.view().checkKeys(permissions.caller(), Access.READ, range.key(), range.rangeEnd());
        call.reauthorizeBeforeResponse(permissions -> {
            ApiError denied = mayRead.apply(permissions);
            return denied == null ? permissions.view().checkRevisionUnchanged(permissions.caller()) : denied;
        });
        return Request.of(() -> read(call, request, range))
                .retains((long) request.getSerializedSize() + range.retainedBytes())
                .invalid(!request.getSerializable() && raft.isOrdinaryLearner() ? ApiError.NOT_FOR_LEARNERS : null)
                .barrier(request.getSerializable() ? Request.Barrier.NONE : Request.Barrier.KEYS)
                .permission(mayRead);
    }

    private static Request invalid(UnaryCall call, String text) {
        return Request.of(() -> call.finish(Status.INVALID_ARGUMENT.withDescription(text)));
    }

    private void read(UnaryCall call, ListKeysRequest request, KeyRange range) {
        if (raft.isCorrupt()) {
            call.fail(ApiError.CORRUPT);
            return;
        }
        ReadResult result = checkingRevision(() -> readInline(call, request, range));
        if (!(result instanceof ReadResult.TooLarge)) {
            call.respond(result);
            return;
        }
        Supplier<ReadResult> read = () -> checkingRevision(() -> readLarge(call.raw(), request, range));
        call.submit(Request.of(() -> call.respondFrom(reads.executor(), read))
                .response(ResponseSize.chunked(CallAccount.MIN_CHUNK_BYTES, MAX_PAGE_BYTES, 0)));
    }

    private ReadResult readInline(UnaryCall call, ListKeysRequest request, KeyRange range) {
        try (FolderScan scan = new FolderScan(reads.store(), request, range, MAX_PAGE_BYTES)) {
            if (scan.step()) {
                return NOT_INLINE;
            }
            ListKeysResponse page = scan.finish();
            int bytes = page.getSerializedSize();
            return bytes <= CallAccount.SMALL_BYTES && RequestPipeline.tryReserveNow(call, bytes)
                    ? ReadResult.of(call.raw(), page)
                    : NOT_INLINE;
        }
    }

    /** Runs on a reader thread. Pages are shorter while memory is low. */
    private ReadResult readLarge(RawCall call, ListKeysRequest request, KeyRange range) {
        int maxBytes = call.memory().isReserved(MAX_PAGE_BYTES) ? MAX_PAGE_BYTES : CallAccount.MIN_CHUNK_BYTES;
        try (FolderScan scan = new FolderScan(reads.store(), request, range, maxBytes)) {
            while (scan.step()) {
                // The index's lock is free between steps.
            }
            return ReadResult.of(call, scan.finish());
        }
    }

    private static ReadResult checkingRevision(Supplier<ReadResult> read) {
        try {
            return read.get();
        } catch (RevisionCompactedException _) {
            return new ReadResult.Failed(Statuses.status(ApiError.COMPACTED));
        } catch (FutureRevisionException _) {
            return new ReadResult.Failed(Statuses.status(ApiError.FUTURE_REVISION));
        }
    }
}
