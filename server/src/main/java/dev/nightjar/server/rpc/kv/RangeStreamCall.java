/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.kv;

import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.RangeQueries;
import dev.nightjar.core.apply.RequestChecks;
import dev.nightjar.core.mvcc.FutureRevisionException;
import dev.nightjar.core.mvcc.RangeCursor.ReadTooLargeException;
import dev.nightjar.core.mvcc.RangeQuery;
import dev.nightjar.core.mvcc.ReadEstimate;
import dev.nightjar.core.mvcc.RevisionCompactedException;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.rpc.Authorization;
import dev.nightjar.server.rpc.CallTasks;
import dev.nightjar.server.rpc.ChunkedResponse;
import dev.nightjar.server.rpc.ChunkedResponse.MinReadRate;
import dev.nightjar.server.rpc.Errors;
import dev.nightjar.server.rpc.ServerStreamCall;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves {@code KV.RangeStream}: the result of a range, as a stream of chunks. Chunks are read on a reader thread, one
 * at a time and only while the call is writable.
 */
final class RangeStreamCall extends ServerStreamCall<RangeRequest> {

    private static final Logger LOG = LoggerFactory.getLogger(RangeStreamCall.class);

    private enum State {
        /** The call can read the next chunk once it is writable. */
        IDLE,
        /** Waiting for memory. */
        RESERVING,
        /** A reader thread is using the chunker, which is closed only when its chunk is back. */
        READING
    }

    private final Node node;
    private final KvEncoder encoder;
    private final ResponseAdmission admission;
    private final int targetBytes;

    private Authorization.Check permission = Authorization.Check.NONE;
    private @Nullable RangeChunker chunker;
    private State state = State.IDLE;

    /** The memory that the first read needs for sorting. */
    private long sortBytes;

    private long sentBytes;

    RangeStreamCall(
            RawCall call,
            Authorization authorization,
            Node node,
            KvEncoder encoder,
            ResponseAdmission admission,
            int targetBytes) {
        super(call, authorization, RangeRequest.parser(), "a range stream");
        this.node = node;
        this.encoder = encoder;
        this.admission = admission;
        this.targetBytes = targetBytes;
    }

    @Override
    protected void onRequest(RangeRequest request) {
        ApiError invalid = RequestChecks.checkStream(request);
        if (invalid != null) {
            fail(invalid);
        } else if (request.getSerializable()) {
            start(request);
        } else {
            node.afterReadBarrier(call.eventLoop(), error -> {
                if (error != null) {
                    fail(error);
                } else {
                    start(request);
                }
            });
        }
    }

    private void start(RangeRequest request) {
        permission = permissions -> permissions.check(request);
        ApiError denied = authorization.check(permission);
        if (denied != null) {
            if (!retryAfterBarrier()) {
                fail(denied);
            }
            return;
        }
        RangeQuery query = RangeQueries.of(request);
        if (query.isInKeyOrder()) {
            chunker = new KeyOrderChunker(node.store(), query, encoder, targetBytes);
        } else {
            chunker = new SortedChunker(node.store(), node.responseBudget(), query, encoder, targetBytes);
            sortBytes = ResponseAdmission.zeroIfSmall(new ReadEstimate(node.store()).sortBytes(query));
        }
        advance();
    }

    @Override
    public void onWritable() {
        advance();
    }

    @Override
    protected void onClose(boolean ok) {
        if (chunker != null && state != State.READING) {
            chunker.close();
        }
    }

    private void advance() {
        RangeChunker source = chunker;
        if (isClosed() || state != State.IDLE || source == null || !call.isWritable()) {
            return;
        }
        state = State.RESERVING;
        if (call.hasMemoryFor(targetBytes)) {
            call.reserveResponse(targetBytes, () -> admit(source));
        } else {
            CallTasks.retryLater(call, () -> {
                state = State.IDLE;
                advance();
            });
        }
    }

    private void admit(RangeChunker source) {
        if (sortBytes == 0) {
            read(source);
        } else if (!admission.offer(call, sortBytes, () -> read(source))) {
            fail(ApiError.TOO_MANY_REQUESTS);
        }
    }

    private void read(RangeChunker source) {
        if (!isClosed() && CallTasks.tryOffload(call, node.readExecutor(), () -> readChunk(source))) {
            state = State.READING;
        } else {
            releaseAdmission();
            fail(ApiError.TOO_MANY_REQUESTS);
        }
    }

    /** Runs on a reader thread and returns the next step for the event loop. */
    private Runnable readChunk(RangeChunker source) {
        Runnable step = tryReadChunk(source);
        return () -> {
            state = State.IDLE;
            releaseAdmission();
            if (isClosed()) {
                source.close();
            }
            step.run();
        };
    }

    private Runnable tryReadChunk(RangeChunker source) {
        try {
            RangeChunker.Chunk chunk = source.next(call);
            return () -> send(source, chunk);
        } catch (RevisionCompactedException e) {
            return () -> fail(ApiError.COMPACTED);
        } catch (FutureRevisionException e) {
            return () -> fail(ApiError.FUTURE_REVISION);
        } catch (ReadTooLargeException e) {
            return () -> finish(LargeResponseSender.NO_MEMORY);
        } catch (RuntimeException | Error e) {
            LOG.atError().setCause(e).log("range stream failed");
            Status fallback = Status.INTERNAL.withDescription("range stream failed: " + e.getMessage());
            return () -> finish(Errors.status(e, fallback));
        }
    }

    private void releaseAdmission() {
        if (sortBytes > 0) {
            admission.release(sortBytes);
            sortBytes = 0;
        }
    }

    private void send(RangeChunker source, RangeChunker.Chunk chunk) {
        boolean first = sentBytes == 0;
        // The first chunk fixes the revision, possibly long after the request; later ones reveal nothing newer.
        if ((first && !authorize(permission)) || isClosed()) {
            chunk.message().release();
            return;
        }
        sentBytes += chunk.message().readableBytes();
        call.send(chunk.message());
        if (chunk.last()) {
            finish(Status.OK);
            return;
        }
        if (first) {
            MinReadRate.DEFAULT.monitor(call, () -> sentBytes, this::isClosed, () -> onTooSlow(source));
        }
        advance();
    }

    private void onTooSlow(RangeChunker source) {
        if (source.blocksCompaction()) {
            finish(ChunkedResponse.TOO_SLOW);
        }
    }
}
