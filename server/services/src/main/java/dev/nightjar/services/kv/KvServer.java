/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.fs.DiskReads;
import dev.nightjar.mvcc.FutureRevisionException;
import dev.nightjar.mvcc.RangeCursor;
import dev.nightjar.mvcc.RangeCursor.ReadTooLargeException;
import dev.nightjar.mvcc.RangeQuery;
import dev.nightjar.mvcc.RangeResult;
import dev.nightjar.mvcc.ReadEstimate;
import dev.nightjar.mvcc.RevisionCompactedException;
import dev.nightjar.node.RaftStatus;
import dev.nightjar.node.ReadPath;
import dev.nightjar.node.WritePath;
import dev.nightjar.node.admission.StateGrowth;
import dev.nightjar.node.maintenance.CompactionWaiters.CompactionWaiter;
import dev.nightjar.node.proposal.PendingWrite;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.services.RequestSizeLimit;
import dev.nightjar.services.Statuses;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.services.WriteChecks;
import dev.nightjar.services.WriteChecks.Write;
import dev.nightjar.services.kv.ResponseAdmission.Estimate;
import dev.nightjar.services.kv.ResponseAdmission.Estimator;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.ProtoParser.TooManyElementsException;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.RangeQueries;
import dev.nightjar.state.apply.RequestChecks;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.apply.TxnReader;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.ResourcePool;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The KV service. Writes pass the {@link WriteChecks} and go to the {@link WritePath}; reads are served from the store.
 *
 * <p>A range with few keys and at most {@link LargeResponseSender#MAX_UNCHUNKED_BYTES} is read and encoded on the event
 * loop, if its records are in the page cache. Everything else passes {@link ResponseAdmission} and is read on a reader thread, see
 * {@link LargeResponseSender}.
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

    private final ReadPath reads;
    private final WritePath writes;
    private final RaftStatus raft;
    private final WriteChecks checks;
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
            Supplier<AuthView> authView,
            HeaderWriter headers,
            RequestObserver observer,
            RequestSizeLimit sizeLimit,
            int maxTxnOps) {
        this.reads = reads;
        this.writes = writes;
        this.raft = raft;
        this.checks = new WriteChecks(writes, authView, sizeLimit);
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
        registry.unary(KVGrpc.getRangeMethod(), AccessPolicy.USER, this::range);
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
        registry.rawUnary(KVGrpc.getDeleteRangeMethod(), AccessPolicy.USER, this::deleteRange);
        registry.rawUnary(KVGrpc.getTxnMethod(), AccessPolicy.ANYONE, this::txn);
        registry.rawUnary(KVGrpc.getCompactMethod(), AccessPolicy.ROOT_PROPOSAL, this::compact);
    }

    private void range(UnaryCall call, RangeRequest request) {
        call.recordRequest(request.toByteArray());
        ApiError error = RequestChecks.check(request);
        if (error != null) {
            call.fail(error);
        } else if (!request.getSerializable() && raft.isOrdinaryLearner()) {
            call.fail(ApiError.NOT_FOR_LEARNERS);
        } else {
            RangeQuery query = RangeQueries.of(request);
            read(
                    call,
                    request.getSerializable(),
                    permissions -> permissions.check(request),
                    () -> readRange(call, query));
        }
    }

    private void put(UnaryCall call, ByteBuf message) {
        byte[] received = ByteBufUtil.getBytes(message);
        PutRequest put;
        try {
            put = ProtoParser.parseAliased(PutRequest.parser(), received); // it has no repeated fields to limit
        } catch (IOException e) {
            call.finish(Statuses.malformed(e));
            return;
        }
        // The sizes differ if unknown fields were discarded.
        byte[] body = put.getSerializedSize() == received.length ? received : put.toByteArray();
        byte[] key = put.getKey().toByteArray();
        call.recordRequest(body);
        var write = new Write(
                received.length,
                RequestChecks.check(put),
                permissions -> permissions.checkPut(key, put.getLease(), put.getPrevKv()),
                RequestChecks.putCost(key.length, put.getValue().size()));
        checks.admit(call, write, call::fail, () -> {
            Estimate estimate = put.getPrevKv() ? newEstimator().estimatePrevKv(key) : Estimate.SMALL;
            StateGrowth growth = StateGrowth.of(UnsafeByteOperations.unsafeWrap(key), put.getLease());
            return writing(call, CommandType.PUT, body, growth, estimate);
        });
    }

    private void deleteRange(UnaryCall call, ByteBuf message) {
        DeleteRangeRequest request = call.parse(DeleteRangeRequest.parser(), message);
        if (request == null) {
            return;
        }
        byte[] body = request.toByteArray();
        call.recordRequest(body);
        var write = new Write(
                message.readableBytes(),
                RequestChecks.check(request),
                permissions -> permissions.check(request),
                WriteChecks.NO_QUOTA);
        checks.admit(call, write, call::fail, () -> {
            Estimate estimate = newEstimator().estimate(request);
            return writing(call, CommandType.DELETE_RANGE, body, StateGrowth.NONE, estimate);
        });
    }

    private void txn(UnaryCall call, ByteBuf message) {
        // etcd serves an empty transaction to anonymous callers. Any other one is rejected before it is parsed.
        if (message.isReadable()
                && !call.authorizeRead(permissions -> permissions.view().checkUser(permissions.caller()))) {
            return;
        }
        TxnRequest request;
        try {
            request = ProtoParser.parseRequest(TxnRequest.parser(), message.nioBuffer(), txnLimits.maxTotalOps());
        } catch (TooManyElementsException e) {
            call.fail(ApiError.TOO_MANY_OPS);
            return;
        } catch (InvalidProtocolBufferException e) {
            call.finish(Statuses.malformed(e));
            return;
        }
        byte[] body = request.toByteArray();
        call.recordRequest(body);
        Authorization.Check check = permissions -> permissions.check(request);
        ApiError invalid = RequestChecks.check(request, txnLimits.maxOps());
        if (!RequestChecks.isReadOnly(request)) {
            var write = new Write(message.readableBytes(), invalid, check, RequestChecks.cost(request));
            checks.admit(call, write, call::fail, () -> prepareTxn(call, request, body));
        } else if (invalid != null) {
            call.fail(invalid);
        } else if (!call.raw().memory().request().tryRetain(body.length + TxnLimits.parsedBytes(request))) {
            call.finish(ResourcePool.TOO_MANY_BYTES); // a read retains the parsed request while it waits
        } else {
            read(call, RequestChecks.isSerializable(request), check, () -> readTxn(call, request));
        }
    }

    private Runnable prepareTxn(UnaryCall call, TxnRequest request, byte[] body) {
        if (txnLimits.isExceededBy(request)) {
            return () -> call.fail(ApiError.TOO_MANY_OPS);
        }
        return writing(
                call,
                CommandType.TXN,
                body,
                StateGrowth.of(request),
                newEstimator().estimate(request));
    }

    private void compact(UnaryCall call, ByteBuf message) {
        CompactionRequest request = call.parse(CompactionRequest.parser(), message);
        if (request == null) {
            return;
        }
        var write = new Write(message.readableBytes(), null, Authorization.Check.NONE, WriteChecks.NO_QUOTA);
        checks.admit(
                call,
                write,
                call::fail,
                () -> request.getPhysical()
                        ? () -> compactPhysically(call, request)
                        : writing(
                                call, CommandType.COMPACTION, request.toByteArray(), StateGrowth.NONE, Estimate.SMALL));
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
        Consumer<Result> callback = result -> {
            if (result instanceof Result.Compacted) {
                waiter.await(request.getRevision(), error -> call.runStep(() -> onCompacted(call, error)));
            } else if (result instanceof Result.Failed(ApiError cause) && cause == ApiError.COMPACTED) {
                waiter.await(reads.store().compactedRevision(), error -> call.fail(error == null ? cause : error));
            } else {
                waiter.cancel();
                respond(call, result);
            }
        };
        ResponseAdmission.admit(
                call,
                Estimate.SMALL,
                () -> propose(call, CommandType.COMPACTION, request.toByteArray(), StateGrowth.NONE, callback));
    }

    private void onCompacted(UnaryCall call, @Nullable ApiError error) {
        if (error == null) {
            call.respond(encoder.header(call.raw(), reads.store().publishedRevision()));
        } else {
            call.fail(error);
        }
    }

    private Estimator newEstimator() {
        return new Estimator(readEstimate::valueBytes, readEstimate::cursorBytes);
    }

    // Writes

    /** Returns the step that proposes a write, once there is memory for its response. */
    private Runnable writing(UnaryCall call, CommandType type, byte[] body, StateGrowth growth, Estimate estimate) {
        return () -> ResponseAdmission.admit(
                call, estimate, () -> propose(call, type, body, growth, result -> respond(call, result)));
    }

    private void propose(UnaryCall call, CommandType type, byte[] body, StateGrowth growth, Consumer<Result> callback) {
        if (!call.reauthorize()) {
            call.release();
            return;
        }
        long startNanos = System.nanoTime();
        PendingWrite pending = new PendingWrite(type, body, call.eventLoop()) {
            @Override
            protected void complete(Result result) {
                observer.onWrite(type.label(), result.errorOrNull(), System.nanoTime() - startNanos);
                reportPhases();
                callback.accept(result);
            }
        };
        if (call.isTraced()) {
            pending.setTracer(call::recordStep);
        }
        writes.submit(pending.withCaller(call.writer()), growth, call::isClosed);
    }

    private void respond(UnaryCall call, Result result) {
        if (result instanceof Result.Deferred deferred) {
            largeResponses.respond(call, deferred);
            return;
        }
        call.runFinalStep(() -> {
            switch (result) {
                case Result.Put put -> call.respond(encoder.put(call.raw(), put));
                case Result.Deleted deleted -> call.respond(encoder.deleteRange(call.raw(), deleted));
                case Result.Txn txn -> call.respond(encoder.txn(call.raw(), txn));
                case Result.Compacted compacted -> call.respond(encoder.header(call.raw(), compacted.revision()));
                case Result.Failed failed -> call.fail(failed.error());
                default -> throw new IllegalStateException("unexpected result for a KV request: " + result);
            }
        });
    }

    // Reads

    /** Runs an authorized read. Reads bypass the log, so permissions are checked again when the response is ready. */
    private void read(UnaryCall call, boolean serializable, Authorization.Check check, Runnable read) {
        Runnable authorizedRead = () -> {
            if (call.authorizeRead(check)) {
                call.reauthorizeBeforeResponse(permissions -> {
                    ApiError denied = check.apply(permissions);
                    return denied == null ? permissions.view().checkRevisionUnchanged(permissions.caller()) : denied;
                });
                read.run();
            }
        };
        if (serializable) {
            authorizedRead.run();
        } else {
            call.afterKeyBarrier(reads.barrier(), authorizedRead);
        }
    }

    private void readTxn(UnaryCall call, TxnRequest request) {
        long startNanos = System.nanoTime();
        Supplier<Runnable> work = () -> {
            Result result = TxnReader.read(reads.store(), request, reads.responseBudget());
            return () -> {
                long endNanos = System.nanoTime();
                observer.onReadOnlyTxn(result.errorOrNull() == null, endNanos - startNanos, call.recordedRequest());
                call.recordStep("read", startNanos, endNanos);
                call.onRelease(() -> reads.responseBudget().release(result.reservedBytes()));
                respond(call, result);
            };
        };
        ResponseAdmission.admit(call, newEstimator().estimate(request), () -> call.offload(reads.executor(), work));
    }

    private void readRange(UnaryCall call, RangeQuery query) {
        Runnable next = DiskReads.<@Nullable Runnable>ifCached(
                () -> observeRange(call, () -> readInline(call, query)),
                () -> () -> offloadRange(call, query, reads.coldExecutor()));
        if (next == null) {
            offloadRange(call, query, reads.executor());
        } else {
            next.run();
        }
    }

    private void offloadRange(UnaryCall call, RangeQuery query, Executor readers) {
        RawCall raw = call.raw();
        raw.memory().release(); // of the attempt on the event loop
        long responseBytes = raw.isCompressionEnabled()
                ? 2 * LargeResponseSender.MAX_COMPRESSED_BYTES
                : LargeResponseSender.MAX_UNCHUNKED_BYTES;
        Runnable read = () -> call.offload(readers, () -> readLarge(call, query));
        ResponseAdmission.admitRange(call, new Estimate(responseBytes, readEstimate.cursorBytes(query)), read);
    }

    /** Returns the step that sends the response, or null, without having copied values, if the range is large. */
    private @Nullable Runnable readInline(UnaryCall call, RangeQuery query) {
        if (query.isSingleKey()) {
            return reads.store().range(query, result -> encodeSingleKey(call, query, result));
        }
        if (query.sort().target() == RangeQuery.SortTarget.VALUE) {
            return null; // each comparison may read two whole values
        }
        try (RangeCursor cursor = reads.store().trySmallCursor(query, MAX_INLINE_KEYS, reads.responseBudget())) {
            if (cursor == null || !tryReserveInline(call, cursor.bytes())) {
                return null;
            }
            ByteBuf response = encoder.range(call.raw(), headerRevision(query, cursor.revision()), cursor);
            return () -> call.respond(response);
        }
    }

    private static boolean tryReserveInline(UnaryCall call, long bytes) {
        long minBytes =
                bytes <= CallAccount.SMALL_BYTES ? bytes : 0; // a larger response rather takes chunks than waits
        return bytes <= CallAccount.EXEMPT_BYTES
                || (bytes <= LargeResponseSender.MAX_UNCHUNKED_BYTES
                        && call.raw().memory().tryReserve(minBytes, bytes) == bytes);
    }

    private @Nullable Runnable encodeSingleKey(UnaryCall call, RangeQuery query, RangeResult result) {
        if (!tryReserveInline(call, KvEncoder.maxRangeBytes(result, query.keysOnly()))) {
            return null;
        }
        ByteBuf response =
                encoder.range(call.raw(), headerRevision(query, result.revision()), result, query.keysOnly());
        return () -> call.respond(response);
    }

    /** Runs on a reader thread and returns the step that sends the response. */
    private Runnable readLarge(UnaryCall call, RangeQuery query) {
        Runnable response = observeRange(call, () -> {
            RangeCursor cursor = reads.store().cursor(query, reads.responseBudget());
            return largeResponses.prepare(
                    call, encoder.rangeEnvelope(headerRevision(query, cursor.revision()), cursor), cursor);
        });
        return () -> call.runFinalStep(Objects.requireNonNull(response));
    }

    /** The header carries the current revision even if an older one was read. */
    private long headerRevision(RangeQuery query, long readRevision) {
        return query.revision() > 0 ? reads.store().publishedRevision() : readRevision;
    }

    /** Runs a read, maps its exceptions to error responses, and records its latency unless it returns null. */
    private @Nullable Runnable observeRange(UnaryCall call, Supplier<@Nullable Runnable> read) {
        long startNanos = System.nanoTime();
        Status failure;
        try {
            Runnable response = read.get();
            if (response != null) {
                recordRange(call, true, startNanos);
            }
            return response;
        } catch (RevisionCompactedException e) {
            failure = Statuses.status(ApiError.COMPACTED);
        } catch (FutureRevisionException e) {
            failure = Statuses.status(ApiError.FUTURE_REVISION);
        } catch (ReadTooLargeException e) {
            failure = LargeResponseSender.NO_MEMORY;
        }
        recordRange(call, false, startNanos);
        return () -> call.finish(failure);
    }

    private void recordRange(UnaryCall call, boolean success, long startNanos) {
        long endNanos = System.nanoTime();
        observer.onRange(success, endNanos - startNanos, call.recordedRequest());
        call.recordStep("read", startNanos, endNanos);
    }
}
