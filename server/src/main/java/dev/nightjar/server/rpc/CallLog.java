/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.RequestOp;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.apply.RequestText;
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
 * Tells the log of the calls of one unary method: of each at level debug, of the slow ones as a warning. Values, and
 * all that is no request for keys, stay out of it. Immutable; called on the loops.
 *
 * @param method its full name
 * @param slowNanos what takes longer is slow
 * @param everyCall whether there is a line for each call
 */
record CallLog(String method, long slowNanos, boolean everyCall) {
    private static final Logger LOG = LoggerFactory.getLogger(CallLog.class);

    private static final int RANGE_COUNT = 4;
    private static final int DELETED = 2;
    private static final int SUCCEEDED = 2;

    /** Number and size of what was asked and answered; -1 where nobody is told. */
    private record Figures(long asked, long askedBytes, long answered, long answeredBytes, Object content) {
        static final Figures NONE = new Figures(-1, -1, -1, -1, "");
    }

    static CallLog of(String method, Duration slow) {
        return new CallLog(method, slow.toNanos(), LOG.isDebugEnabled());
    }

    /** Whether a call that took so long is told of. */
    boolean tells(long nanos) {
        return everyCall || nanos > slowNanos;
    }

    /**
     * A call is over.
     *
     * @param request null if there was none, or if it is none of the log's business
     * @param answer the message, or those parts of it that are not key-values; null if the call failed
     * @param answerBytes length of the whole message
     */
    void ended(RawCall call, long nanos, byte @Nullable [] request, @Nullable ByteBuffer answer, long answerBytes) {
        Figures figures = request == null ? Figures.NONE : figures(request, answer, answerBytes);
        (nanos > slowNanos ? LOG.atWarn() : LOG.atDebug())
                .addKeyValue("start time", Instant.now().minusNanos(nanos))
                .addKeyValue("time spent", Duration.ofNanos(nanos))
                .addKeyValue("remote", address(call))
                .addKeyValue("response type", "/" + method)
                .addKeyValue("request count", figures.asked)
                .addKeyValue("request size", figures.askedBytes)
                .addKeyValue("response count", figures.answered)
                .addKeyValue("response size", figures.answeredBytes)
                .addKeyValue("request content", figures.content)
                .log("request stats");
    }

    private static String address(RawCall call) {
        String address = String.valueOf(call.remoteAddress());
        return address.startsWith("/") ? address.substring(1) : address;
    }

    private Figures figures(byte[] request, @Nullable ByteBuffer answer, long answerBytes) {
        return switch (method) {
            case "etcdserverpb.KV/Range" ->
                figures(0, request, number(answer, RANGE_COUNT), answerBytes, RangeRequest.parser());
            case "etcdserverpb.KV/Put" -> figures(1, request, 0, answerBytes, PutRequest.parser());
            case "etcdserverpb.KV/DeleteRange" ->
                figures(0, request, number(answer, DELETED), answerBytes, DeleteRangeRequest.parser());
            case "etcdserverpb.KV/Txn" -> transaction(request, number(answer, SUCCEEDED) != 0, answerBytes);
            default -> Figures.NONE;
        };
    }

    private static Figures figures(
            long asked, byte[] request, long answered, long answerBytes, Parser<? extends Message> parser) {
        return new Figures(asked, request.length, answered, answerBytes, new RequestText(parser, request));
    }

    /** Of a transaction those requests count that were carried out. */
    private static Figures transaction(byte[] request, boolean succeeded, long answerBytes) {
        try {
            TxnRequest txn = ProtoParser.parse(TxnRequest.parser(), request);
            List<RequestOp> done = succeeded ? txn.getSuccessList() : txn.getFailureList();
            return new Figures(
                    done.size(),
                    done.stream().mapToLong(RequestOp::getSerializedSize).sum(),
                    0,
                    answerBytes,
                    new RequestText(TxnRequest.parser(), request));
        } catch (InvalidProtocolBufferException e) {
            return Figures.NONE;
        }
    }

    /** A number in the answer; 0 if it is not there. */
    private static long number(@Nullable ByteBuffer answer, int field) {
        if (answer == null) {
            return 0;
        }
        try {
            CodedInputStream in = CodedInputStream.newInstance(answer);
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                if (tag == field << 3) {
                    return in.readInt64();
                }
                var _ = in.skipField(tag);
            }
            return 0;
        } catch (IOException e) {
            return 0; // it is compressed
        }
    }
}
