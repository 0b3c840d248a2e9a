/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.etcdserverpb.CompactionRequest;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.ProtoParser.TooManyElementsException;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.PutCommand;
import dev.nightjar.core.apply.RangeQueries;
import dev.nightjar.core.apply.RequestChecks;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.apply.TxnReader;
import dev.nightjar.core.mvcc.RangeQuery;
import dev.nightjar.core.mvcc.ReadEstimate;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.maintenance.StoreMaintenance.PhysicalCompaction;
import dev.nightjar.server.node.proposal.PendingWrite;
import dev.nightjar.server.rpc.AnswerSizes.Expected;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RequestBudget;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import java.io.IOException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The KV service. Each call runs on its own loop: writes are checked here and handed to the {@link Node}, reads are
 * answered from the store, ranges by {@link RangeCalls}.
 *
 * <p>Next on a write's way: {@link dev.nightjar.server.node.proposal.ProposalBatcher}, through {@link Node#submit}.
 */
public final class KvService {
    /**
     * What a request may be.
     *
     * @param size of one that is to be replicated
     * @param txnOps operations of a transaction
     */
    public record Limits(SizeLimit size, int txnOps) {}

    private final Node node;
    private final Authority authority;
    private final KvReplies replies;
    private final RangeCalls ranges;
    private final LongReplies longReplies;
    private final AnswerGate gate;
    private final ReadEstimate estimate;
    private final RequestObserver observer;
    private final SizeLimit maxSize;
    private final TxnLimits txnLimits;

    public KvService(Node node, HeaderWriter headers, Authority authority, RequestObserver observer, Limits limits) {
        this.node = node;
        this.authority = authority;
        this.observer = observer;
        this.replies = new KvReplies(headers);
        this.gate = new AnswerGate(node.answers().limitBytes() / 2);
        this.longReplies = new LongReplies(node.readers(), node.answers(), replies);
        this.ranges = new RangeCalls(node, replies, longReplies, observer, gate);
        this.estimate = new ReadEstimate(node.store());
        this.maxSize = limits.size;
        this.txnLimits = new TxnLimits(limits.txnOps, estimate);
    }

    /** {@code KV.Put}. */
    void put(UnaryCall call, ByteBuf message) {
        byte[] received = ByteBufUtil.getBytes(message);
        PutCommand put;
        byte[] body;
        try {
            put = PutCommand.parse(received);
            body = call.take(
                    put.hasUnknownFields()
                            ? ProtoParser.parse(PutRequest.parser(), received).toByteArray()
                            : received);
        } catch (IOException e) {
            call.finish(Messages.malformed(e));
            return;
        }
        if (!admitWrite(call, message, put::check, may -> may.checkPut(put.key(), put.lease(), put.previous()))) {
            return;
        }
        long cost = RequestChecks.putCost(put.key().length, put.value().remaining());
        if (node.rejectsForSpace(cost, call.raw().loop(), call::fail)) {
            return;
        }
        ApiError error = orTooLarge(put.check(), message);
        Expected expected = error == null && put.previous() ? sizes().expected(put.key()) : Expected.LITTLE;
        write(call, CommandType.PUT, body, error, expected);
    }

    /** {@code KV.DeleteRange}. */
    void deleteRange(UnaryCall call, ByteBuf message) {
        DeleteRangeRequest request = call.parse(DeleteRangeRequest.parser(), message);
        if (request == null) {
            return;
        }
        byte[] body = call.take(request.toByteArray());
        if (!admitWrite(call, message, () -> RequestChecks.check(request), may -> may.check(request))) {
            return;
        }
        ApiError error = orTooLarge(RequestChecks.check(request), message);
        Expected expected = error == null ? sizes().expected(request) : Expected.LITTLE;
        write(call, CommandType.DELETE_RANGE, body, error, expected);
    }

    /** {@code KV.Compact}. */
    void compact(UnaryCall call, ByteBuf message) {
        CompactionRequest request = call.parse(CompactionRequest.parser(), message);
        if (request == null) {
            return;
        }
        ApiError error = orTooLarge(null, message);
        if (error == null && request.getPhysical()) {
            compactPhysically(call, request.toByteArray(), request.getRevision());
        } else {
            write(call, CommandType.COMPACTION, request.toByteArray(), error, Expected.LITTLE);
        }
    }

    /** As in etcd, unknown fields count towards the size of a write. They do not enter the log. */
    private @Nullable ApiError orTooLarge(@Nullable ApiError error, ByteBuf message) {
        return error == null && maxSize.isExceededBy(message.readableBytes()) ? ApiError.REQUEST_TOO_LARGE : error;
    }

    /** Answers when history is gone; also when it was to be compacted already, as a way to wait for one that runs. */
    private void compactPhysically(UnaryCall call, byte[] body, long revision) {
        PhysicalCompaction place = node.waitForCompaction(call.raw().loop());
        if (place == null) {
            call.fail(ApiError.TOO_MANY_REQUESTS);
            return;
        }
        call.ifUnanswered(place::leave);
        write(call, new Write(CommandType.COMPACTION, body, Expected.LITTLE), null, result -> {
            switch (result) {
                case Result.Compacted accepted ->
                    place.await(revision, error -> call.step(() -> compacted(call, error)));
                case Result.Failed(ApiError why)
                when why == ApiError.COMPACTED ->
                    place.await(node.store().compactedRevision(), error -> call.fail(error == null ? why : error));
                default -> {
                    place.leave();
                    complete(call, result);
                }
            }
        });
    }

    private void compacted(UnaryCall call, @Nullable ApiError error) {
        if (error == null) {
            call.reply(replies.header(call.raw(), node.store().publishedRevision()));
        } else {
            call.fail(error);
        }
    }

    /** {@code KV.Txn}. */
    public void txn(UnaryCall call, ByteBuf message) {
        TxnRequest request;
        try {
            request = ProtoParser.parseRequest(TxnRequest.parser(), message.nioBuffer(), txnLimits.maxTotalOps());
        } catch (TooManyElementsException e) {
            call.fail(ApiError.TOO_MANY_OPS);
            return;
        } catch (InvalidProtocolBufferException e) {
            call.finish(Messages.malformed(e));
            return;
        }
        byte[] body = call.take(request.toByteArray());
        if (!RequestChecks.isReadOnly(request)
                && !admitWrite(
                        call,
                        message,
                        () -> RequestChecks.check(request, txnLimits.maxOps()),
                        may -> may.check(request))) {
            return;
        }
        if (node.rejectsForSpace(RequestChecks.cost(request), call.raw().loop(), call::fail)) {
            return;
        }
        ApiError error = RequestChecks.check(request, txnLimits.maxOps());
        if (error != null || !RequestChecks.isReadOnly(request)) {
            writeTxn(call, request, body, orTooLarge(error, message));
        } else if (!call.raw().tryRetain(body.length + TxnLimits.parsedBytes(request))) {
            call.finish(RequestBudget.TOO_MANY_BYTES); // a read keeps the parsed request while it waits
        } else if (RequestChecks.isSerializable(request)) {
            read(call, may -> may.check(request), () -> readTxn(call, request));
        } else {
            call.afterReadBarrier(node, () -> read(call, may -> may.check(request), () -> readTxn(call, request)));
        }
    }

    private void writeTxn(UnaryCall call, TxnRequest request, byte[] body, @Nullable ApiError refused) {
        ApiError error = refused;
        if (error == null && txnLimits.isExceededBy(request)) {
            error = ApiError.TOO_MANY_OPS;
        }
        write(call, CommandType.TXN, body, error, error == null ? sizes().expected(request) : Expected.LITTLE);
    }

    private void readTxn(UnaryCall call, TxnRequest request) {
        long startNanos = System.nanoTime();
        whenRoom(call, sizes().expected(request), () -> call.onReader(node, () -> readNow(call, request, startNanos)));
    }

    /** On a reader thread: what the loop is to do then. */
    private Runnable readNow(UnaryCall call, TxnRequest request, long startNanos) {
        Result result = TxnReader.read(node.store(), request, node.answers());
        return () -> {
            long endNanos = System.nanoTime();
            observer.txnRead(!(result instanceof Result.Failed), endNanos - startNanos, call.request());
            call.stepDone("read", startNanos, endNanos);
            call.holds(() -> node.answers().release(result.heldBytes()));
            complete(call, result);
        };
    }

    private AnswerSizes sizes() {
        return new AnswerSizes(estimate::heldBytes, estimate::sortBytes);
    }

    /** Goes on when connection and process have room for an answer of this size. */
    private void whenRoom(UnaryCall call, Expected expected, Runnable go) {
        call.raw().whenRoom(expected.answerBytes(), () -> gate.whenFree(call, expected.memoryBytes(), go));
    }

    /** {@code KV.Range}. */
    void range(UnaryCall call, ByteBuf message) {
        RangeRequest request = call.parse(RangeRequest.parser(), message);
        if (request == null) {
            return;
        }
        var _ = call.take(request.toByteArray());
        ApiError error = RequestChecks.check(request);
        if (error != null) {
            call.fail(error);
            return;
        }
        RangeQuery query = RangeQueries.of(request);
        if (request.getSerializable()) {
            read(call, may -> may.check(request), () -> ranges.answer(call, query));
        } else if (node.isLearner()) {
            call.fail(ApiError.NOT_FOR_LEARNERS);
        } else {
            call.afterReadBarrier(node, () -> read(call, may -> may.check(request), () -> ranges.answer(call, query)));
        }
    }

    /**
     * Authorizes a write before it can raise the quota alarm or enter the log; apply checks it again. As in etcd, an
     * invalid request is reported as such, whatever the user's permissions.
     */
    private boolean admitWrite(
            UnaryCall call, ByteBuf message, Supplier<@Nullable ApiError> validation, Authorization.Check check) {
        if (!authority.isEnabled()) {
            return true;
        }
        ApiError invalid = orTooLarge(validation.get(), message);
        if (invalid != null) {
            call.fail(invalid);
            return false;
        }
        return call.admitWrite(check);
    }

    /**
     * Reads what the caller may read. As this does not go through the log, what the caller may do is looked at again
     * when the answer is there.
     */
    private void read(UnaryCall call, Authorization.Check check, Runnable read) {
        if (call.admitRead(check)) {
            call.reauthorizeBeforeResponse(may -> {
                ApiError denied = check.apply(may);
                return denied == null ? may.view().checkStillCurrent(may.caller()) : denied;
            });
            read.run();
        }
    }

    /** {@code KV.RangeStream}. */
    RawCall.Listener rangeStream(RawCall call, Authorization authorization) {
        return new RangeStreamCall(call, node, replies, maxSize.bytes(), authorization);
    }

    private void write(UnaryCall call, CommandType type, byte[] body, @Nullable ApiError refused, Expected expected) {
        write(call, new Write(type, body, expected), refused, result -> complete(call, result));
    }

    /** A command, and how large its answer may become. */
    private record Write(CommandType type, byte[] body, Expected expected) {}

    private void write(UnaryCall call, Write write, @Nullable ApiError refused, Consumer<Result> then) {
        if (refused != null) {
            then.accept(new Result.Failed(refused));
        } else {
            whenRoom(call, write.expected, () -> submit(call, write, then));
        }
    }

    private void submit(UnaryCall call, Write write, Consumer<Result> then) {
        if (!call.reauthorize()) {
            call.release();
            return;
        }
        long startNanos = System.nanoTime();
        PendingWrite pending =
                new PendingWrite(write.type, write.body, call.raw().loop()) {
                    @Override
                    protected void complete(Result result) {
                        ApiError error = result instanceof Result.Failed failed ? failed.error() : null;
                        observer.written(write.type.label(), error, System.nanoTime() - startNanos);
                        tellSteps();
                        then.accept(result);
                    }
                };
        if (call.isTraced()) {
            pending.trace(call::stepDone);
        }
        node.submit(pending.by(call.caller()));
    }

    private void complete(UnaryCall call, Result result) {
        RawCall raw = call.raw();
        switch (result) {
            case Result.Deferred deferred -> longReplies.answer(call, deferred);
            case Result.Deleted deleted -> call.lastStep(() -> call.reply(replies.deleted(raw, deleted)));
            case Result.Txn txn -> call.lastStep(() -> call.reply(replies.txn(raw, txn)));
            case Result.Put put -> call.lastStep(() -> call.reply(replies.put(raw, put)));
            case Result.Unanswered unanswered ->
                throw new IllegalStateException("a call waits for a result that nobody was to wait for");
            case Result.MembersChanged changed ->
                throw new IllegalStateException("a call about keys got an answer about members");
            case Result.Renewed _ -> throw new IllegalStateException("a KV call got the result of a renewal");
            case Result.Compacted compacted -> header(call, compacted.revision());
            case Result.MemberStored stored -> header(call, stored.revision());
            case Result.Alarms alarms -> header(call, alarms.revision());
            case Result.Leased leased -> header(call, leased.revision());
            case Result.VersionSet set -> header(call, set.revision());
            case Result.AuthChanged changed -> header(call, changed.revision());
            case Result.LoggedIn loggedIn -> header(call, loggedIn.revision());
            case Result.Failed failed -> call.lastStep(() -> call.fail(failed.error()));
        }
    }

    private void header(UnaryCall call, long revision) {
        call.lastStep(() -> call.reply(replies.header(call.raw(), revision)));
    }
}
