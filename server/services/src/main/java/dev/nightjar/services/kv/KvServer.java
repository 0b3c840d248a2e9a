/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.fs.DiskReads;
import dev.nightjar.mvcc.ReadEstimate;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeCursor.ReadTooLargeException;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.replication.WritePath;
import dev.nightjar.replication.admission.StateGrowth;
import dev.nightjar.replication.maintenance.CompactionWaiters.CompactionWaiter;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.ReadResult;
import dev.nightjar.services.Request;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.services.RequestPipeline;
import dev.nightjar.services.RequestSizeLimit;
import dev.nightjar.services.ResponseSize;
import dev.nightjar.services.Statuses;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.ProtoParser.TooManyElementsException;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.RangeQueries;
import dev.nightjar.state.apply.RequestChecks;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.apply.TxnReader;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.CallAccount;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The KV service. Its handlers describe their requests for the {@link RequestPipeline}, and serve reads from the store.
 *
 * <p>A range with few keys and at most {@link LargeResponseSender#MAX_UNCHUNKED_BYTES} is read and encoded on the event
 * loop, if its records are in the page cache. Everything else is read on a reader thread; see {@link LargeResponseSender}.
 */
public final class KvServer implements MethodRegistry.Service {

    /** The most keys that a range reads on the event loop; each takes about 100 ns. */
    private static final long MAX_INLINE_KEYS = 1024;

    /**
     * RangeStream chunks aim at the maximum request size, up to this limit, because memory is reserved for each one.
     */
    private static final int MAX_STREAM_CHUNK_BYTES = 4 << 20;

    /** Enough to keep a disk busy while ranges miss the page cache. */
    private static final int MAX_CHUNK_READS = 64;

    private static final Authorization.Check USER =
            permissions -> permissions.view().checkUser(permissions.caller());
    private static final ReadResult NOT_INLINE = new ReadResult.TooLarge(0);

    private final ReadPath reads;
    private final WritePath writes;
    private final RaftStatus raft;
    private final RequestObserver observer;
    private final RequestSizeLimit sizeLimit;
    private final KvEncoder encoder;
    private final ChunkSender.Readers chunkReaders;
    private final LargeResponseSender largeResponses;
    private final ReadEstimate readEstimate;
    private final TxnLimits txnLimits;

    public KvServer(
            ReadPath reads,
            WritePath writes,
            RaftStatus raft,
            HeaderWriter headers,
            RequestObserver observer,
            RequestSizeLimit sizeLimit,
            int maxTxnOps) {
        this.reads = reads;
        this.writes = writes;
        this.raft = raft;
        this.observer = observer;
        this.sizeLimit = sizeLimit;
        this.encoder = new KvEncoder(headers);
        this.chunkReaders = new ChunkSender.Readers(reads.executor(), MAX_CHUNK_READS);
        this.largeResponses = new LargeResponseSender(reads.executor(), chunkReaders, reads.responseBudget(), encoder);
        this.readEstimate = new ReadEstimate(reads.store());
        this.txnLimits = new TxnLimits(maxTxnOps, readEstimate);
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.described(KVGrpc.getRangeMethod(), AccessPolicy.USER, this::range);
        registry.serverStream(
                KVGrpc.getRangeStreamMethod(),
                AccessPolicy.USER,
                (call, authorization) -> new RangeStreamCall(
                        call,
                        authorization,
                        reads,
                        encoder,
                        chunkReaders,
                        Math.min(sizeLimit.bytes(), MAX_STREAM_CHUNK_BYTES)));
        registry.rawUnary(KVGrpc.getPutMethod(), AccessPolicy.USER, this::put);
        registry.described(KVGrpc.getDeleteRangeMethod(), AccessPolicy.USER, this::deleteRange);
        registry.rawUnary(KVGrpc.getTxnMethod(), AccessPolicy.ANYONE, this::txn);
        registry.described(KVGrpc.getCompactMethod(), AccessPolicy.ROOT_PROPOSAL, this::compact);
    }

    // Writes

    private Request put(UnaryCall call, ByteBuf message) throws IOException {
        byte[] received = ByteBufUtil.getBytes(message);
        PutRequest put = ProtoParser.parseAliased(PutRequest.parser(), received); // it has no repeated fields to limit
        // The sizes differ if unknown fields were discarded.
        byte[] body = put.getSerializedSize() == received.length ? received : put.toByteArray();
        byte[] key = put.getKey().toByteArray();
        ApiError invalid = RequestChecks.check(put);
        return write(call, CommandType.PUT, body)
                .invalid(invalid)
                .permission(permissions -> permissions.checkPut(key, put.getLease(), put.getPrevKv()))
                .quota(RequestChecks.putCost(key.length, put.getValue().size()))
                .response(invalid == null && put.getPrevKv() ? newEstimator().estimatePrevKv(key) : ResponseSize.SMALL)
                .growth(StateGrowth.of(UnsafeByteOperations.unsafeWrap(key), put.getLease()));
    }

    private Request deleteRange(UnaryCall call, DeleteRangeRequest request) {
        ApiError invalid = RequestChecks.check(request);
        return write(call, CommandType.DELETE_RANGE, request.toByteArray())
                .invalid(invalid)
                .permission(permissions -> permissions.check(request))
                .response(invalid == null ? newEstimator().estimate(request) : ResponseSize.SMALL);
    }

    private Request txn(UnaryCall call, ByteBuf message) throws IOException {
        // etcd serves an empty transaction to anonymous callers. Any other one is rejected before it is parsed.
        if (message.isReadable() && !call.isPermitted(USER)) {
            byte[] copy = ByteBufUtil.getBytes(message);
            return Request.of(() -> call.handle(Unpooled.wrappedBuffer(copy))).permission(USER);
        }
        TxnRequest request;
        try {
            request = ProtoParser.parseRequest(TxnRequest.parser(), message.nioBuffer(), txnLimits.maxTotalOps());
        } catch (TooManyElementsException e) {
            return Request.of(() -> call.fail(ApiError.TOO_MANY_OPS));
        }
        byte[] body = request.toByteArray();
        ApiError invalid = RequestChecks.check(request, txnLimits.maxOps());
        if (RequestChecks.isReadOnly(request)) {
            call.recordRequest(body);
            Runnable read = () -> call.submit(Request.of(() -> readTxn(call, request))
                    .response(newEstimator().estimate(request)));
            return read(call, RequestChecks.isSerializable(request), permissions -> permissions.check(request), read)
                    .retains(invalid == null ? body.length + TxnLimits.parsedBytes(request) : 0)
                    .invalid(invalid);
        }
        if (invalid == null && !call.isPermitted(permissions -> permissions.check(request))) {
            // The estimates below are too costly to compute for a denied caller. The parsed transaction is too large to
            // keep while the request waits, so it is parsed again.
            return Request.of(() -> call.handle(Unpooled.wrappedBuffer(body)))
                    .bytes(message.readableBytes())
                    .permission(permissions -> permissions.check(parseTxn(body)));
        }
        Request write = write(call, CommandType.TXN, body).invalid(invalid).quota(RequestChecks.cost(request));
        return invalid != null
                ? write
                : write.lateError(txnLimits.isExceededBy(request) ? ApiError.TOO_MANY_OPS : null)
                        .response(newEstimator().estimate(request))
                        .growth(StateGrowth.of(request));
    }

    private static TxnRequest parseTxn(byte[] body) {
        try {
            return ProtoParser.parseAliased(TxnRequest.parser(), body);
        } catch (IOException e) {
            throw new IllegalStateException("cannot parse a transaction that was just encoded", e);
        }
    }

    private Request compact(UnaryCall call, CompactionRequest request) {
        return request.getPhysical()
                ? Request.of(() -> compactPhysically(call, request))
                : write(call, CommandType.COMPACTION, request.toByteArray());
    }

    /**
     * Responds once the history has been removed. A request for a revision that is already compacted waits too, so that
     * clients can wait for a running compaction.
     */
    private void compactPhysically(UnaryCall call, CompactionRequest request) {
        CompactionWaiter waiter = writes.newCompactionWaiter(call.eventLoop());
        if (waiter == null) {
            call.fail(ApiError.TOO_MANY_REQUESTS);
            return;
        }
        call.onAbort(waiter::cancel);
        Consumer<Result> onProposed =
                _ -> waiter.await(request.getRevision(), error -> call.runStep(() -> onCompacted(call, error)));
        call.submit(Request.write(CommandType.COMPACTION, request.toByteArray(), onProposed)
                .onFailure(cause -> {
                    if (cause == ApiError.COMPACTED) {
                        waiter.await(
                                reads.store().compactedRevision(), error -> call.fail(error == null ? cause : error));
                    } else {
                        call.fail(cause);
                    }
                }));
    }

    private void onCompacted(UnaryCall call, @Nullable ApiError error) {
        if (error == null) {
            call.respond(encoder.header(call.raw(), reads.store().publishedRevision()));
        } else {
            call.fail(error);
        }
    }

    private Request write(UnaryCall call, CommandType type, byte[] body) {
        call.recordRequest(body);
        return Request.write(type, body, result -> respond(call, result));
    }

    private ResponseEstimator newEstimator() {
        return new ResponseEstimator(readEstimate::valueBytes, readEstimate::cursorBytes);
    }

    private void respond(UnaryCall call, Result result) {
        switch (result) {
            case Result.Put put -> call.respond(encoder.put(call.raw(), put));
            case Result.Deleted deleted -> call.respond(encoder.deleteRange(call.raw(), deleted));
            case Result.Txn txn -> call.respond(encoder.txn(call.raw(), txn));
            case Result.Compacted compacted -> call.respond(encoder.header(call.raw(), compacted.revision()));
            case Result.Deferred deferred -> largeResponses.respond(call, deferred);
            case Result.Failed failed -> call.fail(failed.error());
            default -> throw new IllegalStateException("unexpected result for a KV request: " + result);
        }
    }

    // Reads

    private Request range(UnaryCall call, RangeRequest request) {
        call.recordRequest(request.toByteArray());
        ApiError invalid = RequestChecks.check(request);
        boolean refused = invalid == null && !request.getSerializable() && raft.isOrdinaryLearner();
        return read(
                        call,
                        request.getSerializable(),
                        permissions -> permissions.check(request),
                        () -> readRange(call, RangeQueries.of(request)))
                .invalid(refused ? ApiError.NOT_FOR_LEARNERS : invalid);
    }

    /** Reads bypass the log, so the permission is checked again when the response is ready. */
    private Request read(UnaryCall call, boolean serializable, Authorization.Check check, Runnable read) {
        call.reauthorizeBeforeResponse(permissions -> {
            ApiError denied = check.apply(permissions);
            return denied == null ? permissions.view().checkRevisionUnchanged(permissions.caller()) : denied;
        });
        return Request.of(() -> {
                    if (raft.isCorrupt()) {
                        call.fail(ApiError.CORRUPT);
                    } else {
                        read.run();
                    }
                })
                .barrier(serializable ? Request.Barrier.NONE : Request.Barrier.KEYS)
                .permission(check);
    }

    private void readTxn(UnaryCall call, TxnRequest request) {
        long startNanos = System.nanoTime();
        call.offload(reads.executor(), () -> TxnReader.read(reads.store(), request, reads.responseBudget()), result -> {
            long endNanos = System.nanoTime();
            observer.onReadOnlyTxn(result.errorOrNull() == null, endNanos - startNanos, call.recordedRequest());
            call.recordStep("read", startNanos, endNanos);
            call.runStep(() -> respond(call, result));
            reads.responseBudget().release(result.reservedBytes());
        });
    }

    private void readRange(UnaryCall call, RangeQuery query) {
        ReadResult result;
        try {
            result = DiskReads.requireCached(() -> observeRange(call, () -> readInline(call, query)));
        } catch (DiskReads.WouldBlockException _) {
            offloadRange(call, query, reads.coldExecutor());
            return;
        }
        if (result instanceof ReadResult.TooLarge) {
            offloadRange(call, query, reads.executor());
        } else {
            call.respond(result);
        }
    }

    private void offloadRange(UnaryCall call, RangeQuery query, Executor readers) {
        RawCall raw = call.raw();
        raw.memory().release(); // of the attempt on the event loop
        long bytes = raw.isCompressionEnabled()
                ? 2 * LargeResponseSender.MAX_COMPRESSED_BYTES
                : LargeResponseSender.MAX_UNCHUNKED_BYTES;
        Supplier<ReadResult> read = () -> observeRange(call, () -> readLarge(raw, query));
        call.submit(Request.of(() -> call.respondFrom(readers, read))
                .response(ResponseSize.chunked(CallAccount.MIN_CHUNK_BYTES, bytes, readEstimate.cursorBytes(query))));
    }

    /** Copies no values if the range is large. */
    private ReadResult readInline(UnaryCall call, RangeQuery query) {
        if (query.isSingleKey()) {
            return reads.store().range(query, result -> encodeSingleKey(call, query, result));
        }
        if (query.sort().target() == RangeQuery.SortTarget.VALUE) {
            return NOT_INLINE; // each comparison may read two whole values
        }
        try (RangeCursor cursor = reads.store().trySmallCursor(query, MAX_INLINE_KEYS, reads.responseBudget())) {
            return cursor != null && fitsInline(call, cursor.bytes())
                    ? new ReadResult.Encoded(
                            encoder.range(call.raw(), headerRevision(query, cursor.revision()), cursor))
                    : NOT_INLINE;
        }
    }

    private ReadResult encodeSingleKey(UnaryCall call, RangeQuery query, RangeResult result) {
        return fitsInline(call, KvEncoder.maxRangeBytes(result, query.keysOnly()))
                ? new ReadResult.Encoded(
                        encoder.range(call.raw(), headerRevision(query, result.revision()), result, query.keysOnly()))
                : NOT_INLINE;
    }

    private static boolean fitsInline(UnaryCall call, long bytes) {
        return bytes <= LargeResponseSender.MAX_UNCHUNKED_BYTES && RequestPipeline.tryReserveNow(call, bytes);
    }

    /** Runs on a reader thread. */
    private ReadResult readLarge(RawCall call, RangeQuery query) {
        RangeCursor cursor = reads.store().cursor(query, reads.responseBudget());
        return largeResponses.prepare(
                call, encoder.rangeEnvelope(headerRevision(query, cursor.revision()), cursor), cursor);
    }

    /** The header carries the current revision even if an older one was read. */
    private long headerRevision(RangeQuery query, long readRevision) {
        return query.revision() > 0 ? reads.store().publishedRevision() : readRevision;
    }

    /**
     * Runs a read, maps its exceptions to error responses, and records its latency unless the response is too large.
     */
    private ReadResult observeRange(UnaryCall call, Supplier<ReadResult> read) {
        long startNanos = System.nanoTime();
        Status failure;
        try {
            ReadResult result = read.get();
            if (!(result instanceof ReadResult.TooLarge)) {
                recordRange(call, true, startNanos);
            }
            return result;
        } catch (RevisionCompactedException e) {
            failure = Statuses.status(ApiError.COMPACTED);
        } catch (FutureRevisionException e) {
            failure = Statuses.status(ApiError.FUTURE_REVISION);
        } catch (ReadTooLargeException e) {
            failure = LargeResponseSender.statusOf(e);
        }
        recordRange(call, false, startNanos);
        return new ReadResult.Failed(failure);
    }

    private void recordRange(UnaryCall call, boolean success, long startNanos) {
        long endNanos = System.nanoTime();
        observer.onRange(success, endNanos - startNanos, call.recordedRequest());
        call.recordStep("read", startNanos, endNanos);
    }
}
