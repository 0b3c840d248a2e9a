/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.apply.RequestText;
import dev.nightjar.wire.RawCall;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs the calls of one unary method like etcd's {@code logUnaryRequestStats}: slow calls as warnings, and all calls
 * at debug level. Only KV requests are shown, and without their values.
 *
 * @param method the full method name
 */
record CallLog(String method, long slowNanos, boolean debug) {

    private static final Logger LOG = LoggerFactory.getLogger(CallLog.class);

    /** Counts and sizes are -1 for methods that do not report them. */
    private record Stats(long requestCount, long requestSize, long responseCount, long responseSize, Object content) {
        static final Stats NONE = new Stats(-1, -1, -1, -1, "");
    }

    static CallLog of(String method, Duration slowThreshold) {
        return new CallLog(method, slowThreshold.toNanos(), LOG.isDebugEnabled());
    }

    boolean isEnabled(long nanos) {
        return debug || nanos > slowNanos;
    }

    /**
     * Logs a completed call.
     *
     * @param request null if there was none or it must not be logged
     * @param response the message or at least its scalar fields; null if the call failed
     * @param responseSize the size of the whole message
     */
    void log(RawCall call, long nanos, byte @Nullable [] request, @Nullable ByteBuffer response, long responseSize) {
        Stats stats = request == null ? Stats.NONE : stats(request, response, responseSize);
        String address = String.valueOf(call.remoteAddress());
        (nanos > slowNanos ? LOG.atWarn() : LOG.atDebug())
                .addKeyValue("start time", Instant.now().minusNanos(nanos))
                .addKeyValue("time spent", Duration.ofNanos(nanos))
                .addKeyValue("remote", address.startsWith("/") ? address.substring(1) : address)
                .addKeyValue("response type", "/" + method)
                .addKeyValue("request count", stats.requestCount)
                .addKeyValue("request size", stats.requestSize)
                .addKeyValue("response count", stats.responseCount)
                .addKeyValue("response size", stats.responseSize)
                .addKeyValue("request content", stats.content)
                .log("request stats");
    }

    private Stats stats(byte[] request, @Nullable ByteBuffer response, long responseSize) {
        return switch (method) {
            case "etcdserverpb.KV/Range" -> {
                long count = varintField(response, RangeResponse.COUNT_FIELD_NUMBER);
                yield new Stats(
                        0, request.length, count, responseSize, new RequestText(RangeRequest.parser(), request));
            }
            case "etcdserverpb.KV/Put" ->
                new Stats(1, request.length, 0, responseSize, new RequestText(PutRequest.parser(), request));
            case "etcdserverpb.KV/DeleteRange" -> {
                long deleted = varintField(response, DeleteRangeResponse.DELETED_FIELD_NUMBER);
                RequestText text = new RequestText(DeleteRangeRequest.parser(), request);
                yield new Stats(0, request.length, deleted, responseSize, text);
            }
            case "etcdserverpb.KV/Txn" ->
                txnStats(request, varintField(response, TxnResponse.SUCCEEDED_FIELD_NUMBER) != 0, responseSize);
            default -> Stats.NONE;
        };
    }

    /** Counts only the operations of the executed branch. */
    private static Stats txnStats(byte[] request, boolean succeeded, long responseSize) {
        try {
            TxnRequest txn = ProtoParser.parse(TxnRequest.parser(), request);
            List<RequestOp> ops = succeeded ? txn.getSuccessList() : txn.getFailureList();
            long size = ops.stream().mapToLong(RequestOp::getSerializedSize).sum();
            return new Stats(ops.size(), size, 0, responseSize, new RequestText(TxnRequest.parser(), request));
        } catch (InvalidProtocolBufferException e) {
            return Stats.NONE;
        }
    }

    /** Returns 0 if the field is absent. */
    private static long varintField(@Nullable ByteBuffer response, int fieldNumber) {
        if (response == null) {
            return 0;
        }
        try {
            CodedInputStream in = CodedInputStream.newInstance(response);
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                if (tag == fieldNumber << 3) {
                    return in.readInt64();
                }
                var _ = in.skipField(tag);
            }
            return 0;
        } catch (IOException e) {
            return 0; // the response is compressed
        }
    }
}
