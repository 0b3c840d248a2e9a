/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import dev.nightjar.mvcc.ReadEstimate;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.RangeCursor.ReadTooLargeException;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.replication.admission.RetentionLimiter.Registration;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.ChunkedResponse;
import dev.nightjar.services.ServerStreamCall;
import dev.nightjar.services.Statuses;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.RangeQueries;
import dev.nightjar.state.apply.RequestChecks;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves {@code KV.RangeStream}: the result of a range, as a stream of chunks. */
final class RangeStreamCall extends ServerStreamCall<RangeRequest> implements ChunkSender.Source {

    private static final Logger LOG = LoggerFactory.getLogger(RangeStreamCall.class);

    private final ReadPath reads;
    private final KvEncoder encoder;
    private final ChunkSender sender;
    private final Registration registration;
    private final int targetBytes;

    private volatile @Nullable RangeChunker chunker;
    private boolean complete;
    private long neededBytes;

    /** The memory for sorting. */
    private long sortBytes;

    RangeStreamCall(
            RawCall call,
            Authorization authorization,
            ReadPath reads,
            KvEncoder encoder,
            ChunkSender.Readers readers,
            int targetBytes) {
        super(call, authorization, RangeRequest.parser(), "a range stream");
        this.reads = reads;
        this.encoder = encoder;
        this.targetBytes = targetBytes;
        sender = new ChunkSender(call, readers, this);
        this.registration = authorization.limitRetention(this::retention, () -> finish(ChunkedResponse.TOO_SLOW));
        registration.markNotResumable();
    }

    @Override
    protected void onRequest(RangeRequest request) {
        ApiError invalid = RequestChecks.checkStream(request);
        if (invalid != null) {
            fail(invalid);
        } else if (request.getSerializable()) {
            start(request);
        } else {
            reads.barrier().awaitKeys(call.eventLoop(), error -> {
                if (error != null) {
                    fail(error);
                } else {
                    start(request);
                }
            });
        }
    }

    private void start(RangeRequest request) {
        Authorization.Check permission = permissions -> permissions.check(request);
        ApiError denied = authorization.check(permission);
        if (denied != null) {
            if (!retryAfterBarrier()) {
                fail(denied);
            }
            return;
        }
        keepAuthorized(permission);
        RangeQuery query = RangeQueries.of(request);
        if (query.isInKeyOrder()) {
            chunker = new KeyOrderChunker(reads.store(), query, encoder);
        } else {
            chunker = new SortedChunker(reads.store(), reads.responseBudget(), query, encoder);
            sortBytes = new ReadEstimate(reads.store()).cursorBytes(query);
        }
        onWritable();
    }

    @Override
    public void onWritable() {
        if (chunker != null && call.memory().tryHoldCursor(sortBytes)) {
            sender.advance();
        }
    }

    @Override
    protected void onClose(boolean ok) {
        registration.close();
        sender.close();
    }

    @Override
    public long minBytes() {
        return neededBytes;
    }

    @Override
    public long maxBytes() {
        return 2L * targetBytes;
    }

    @Override
    public ByteBuf read(int maxBytes) {
        RangeChunker.Chunk chunk = Objects.requireNonNull(chunker).next(call, maxBytes);
        complete = chunk.last();
        neededBytes = chunk.neededBytes();
        return chunk.message();
    }

    @Override
    public void send(ByteBuf chunk) {
        if (!chunk.isReadable() || !isStillAuthorized()) {
            return;
        }
        call.send(chunk.retain());
        if (complete) {
            finish(Status.OK);
        }
    }

    @Override
    public void fail(Throwable cause) {
        switch (cause) {
            case RevisionCompactedException _ -> fail(ApiError.COMPACTED);
            case FutureRevisionException _ -> fail(ApiError.FUTURE_REVISION);
            case ReadTooLargeException e -> finish(LargeResponseSender.statusOf(e));
            default -> {
                LOG.atError().setCause(cause).log("range stream failed");
                finish(Statuses.status(
                        cause, Status.INTERNAL.withDescription("range stream failed: " + cause.getMessage())));
            }
        }
    }

    @Override
    public void close() {
        if (chunker != null) {
            chunker.close();
        }
    }

    private Retention retention() {
        RangeChunker open = chunker;
        return open == null ? Retention.NONE : open.retention();
    }
}
