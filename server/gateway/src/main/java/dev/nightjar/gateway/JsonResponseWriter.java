/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import com.google.gson.JsonObject;
import dev.nightjar.gateway.JsonResponseEncoder.Meter;
import dev.nightjar.wire.HttpCall;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Writes the responses of a gateway call as JSON to the HTTP body, in a {@link ResponseFormat}. Not thread-safe;
 * confined to the event loop.
 *
 * <p>Up to {@link #BATCH_BYTES} are converted on the event loop. A larger backlog is offloaded one batch at a time, and
 * only while the connection is writable, so a client that does not read costs no CPU time.
 *
 * <p>Each message of a line-delimited stream is exactly one HTTP/1.1 chunk or one WebSocket frame, because clients such
 * as etcd3gw and Vitastor parse them one by one.
 */
final class JsonResponseWriter {

    /** The input of one conversion step, which takes a fraction of a millisecond. */
    static final int BATCH_BYTES = 64 * 1024;

    private final Consumer<Supplier<Runnable>> offloader;
    private final Runnable onDrained;
    private final HttpCall http;
    private final Route route;
    private final ResponseFormat format;

    /** Owned by the conversion thread while a batch is offloaded. */
    private final JsonResponseEncoder encoder;

    /** Drives {@link #encoder} if each message must be one chunk or frame. */
    private final SizedLineEncoder lineEncoder;

    /** Measures the next message that will be sent in parts. */
    private @Nullable Meter partsMeter;

    /** The JSON size of the latest message that was sent in parts. */
    private long partsLineBytes;

    /** Unconverted bytes: either more than one batch, or an incomplete tail. */
    private @Nullable ByteBuf backlog;

    private int chargedBytes;
    private boolean converting;
    private boolean headersSent;
    private boolean closed;

    /** The status to end with once the backlog has drained. */
    private @Nullable Status pendingStatus;

    JsonResponseWriter(
            HttpCall http,
            Route route,
            ResponseFormat format,
            Consumer<Supplier<Runnable>> offloader,
            Runnable onDrained) {
        this.offloader = offloader;
        this.onDrained = onDrained;
        this.http = http;
        this.route = route;
        this.format = format;
        encoder = format.newEncoder();
        lineEncoder = new SizedLineEncoder(encoder, () -> new Meter(format.newEncoder()), BATCH_BYTES);
    }

    private boolean needsLineSizes() {
        return format.isLineDelimited() && http.needsLineSizes();
    }

    /** See {@link dev.nightjar.wire.RawCall#newMeter}. */
    @Nullable
    Consumer<ByteBuf> newMeter() {
        if (!needsLineSizes()) {
            return null;
        }
        partsMeter = new Meter(format.newEncoder());
        return partsMeter::add;
    }

    /** Marks the next bytes as the start of a message that is sent in parts. */
    void beginParts() {
        partsLineBytes = partsMeter == null ? 0 : partsMeter.finish();
        partsMeter = null;
    }

    /** Sends messages, or part of one. Takes ownership of the buffer. */
    void send(ByteBuf framed) {
        ByteBuf previous = backlog;
        backlog = previous == null
                ? framed
                : ByteToMessageDecoder.MERGE_CUMULATOR.cumulate(framed.alloc(), previous, framed);
        advance();
    }

    /**
     * Sends the only message and ends the response, with a {@code Content-Length} if it is small. Takes ownership of
     * the buffer.
     */
    void sendAndFinish(ByteBuf framed) {
        if (headersSent || framed.readableBytes() > BATCH_BYTES || !route.hasUnaryResponse()) {
            send(framed);
            finish(Status.OK);
            return;
        }
        try {
            respond(200, convertBatch(framed, 0), GrpcGatewayFormat.HEADERS);
        } finally {
            framed.release();
        }
    }

    /** Returns whether the backlog exceeds one batch, which applies backpressure to the handler. */
    boolean isFull() {
        return backlogBytes() > BATCH_BYTES;
    }

    int backlogBytes() {
        return backlog == null ? 0 : backlog.readableBytes();
    }

    /**
     * Converts a small backlog immediately, or offloads the next batch of a large one if the connection is writable.
     */
    void advance() {
        chargeBacklog(); // first, because a call with a backlog does not wait for memory
        ByteBuf pending = backlog;
        if (pending != null && !isFull()) {
            writeJson(convertBatch(pending, partsLineBytes));
            if (backlog != null) { // a copy, so that an incomplete tail does not retain its whole chunk
                ByteBuf tail = pending.isReadable() ? pending.copy() : null;
                releaseBacklog();
                backlog = tail;
            }
        } else if (pending != null && !converting && http.isWritable()) {
            converting = true;
            ByteBuf view = pending.retainedSlice();
            long lastLineBytes = partsLineBytes;
            offloader.accept(() -> convertOffloaded(view, lastLineBytes));
        }
        chargeBacklog();
    }

    /** Runs on the conversion thread and returns the continuation for the event loop. */
    private Runnable convertOffloaded(ByteBuf view, long lastLineBytes) {
        try {
            ByteBuf json = convertBatch(view, lastLineBytes);
            int bytes = view.readerIndex();
            return () -> onConverted(json, bytes);
        } finally {
            view.release();
        }
    }

    private void onConverted(ByteBuf json, int bytes) {
        converting = false;
        ByteBuf pending = backlog;
        if (pending == null) { // the client has disconnected
            json.release();
            return;
        }
        pending.skipBytes(bytes);
        writeJson(json);
        advance();
        if (!isFull()) {
            if (pendingStatus != null) {
                end(pendingStatus);
            } else {
                onDrained.run();
            }
        }
    }

    /** Converts and consumes up to {@link #BATCH_BYTES}; see {@link SizedLineEncoder#write}. */
    private ByteBuf convertBatch(ByteBuf framed, long lastLineBytes) {
        int bytes = Math.min(framed.readableBytes(), BATCH_BYTES);
        ByteBuf json = http.buffer(bytes * 3 / 2); // base64 adds a third
        boolean written = false;
        try {
            if (needsLineSizes()) {
                lineEncoder.write(framed, lastLineBytes, json);
            } else {
                ByteBuf slice = framed.slice(framed.readerIndex(), bytes);
                encoder.write(slice, json);
                framed.skipBytes(slice.readerIndex());
            }
            written = true;
            return json;
        } finally {
            if (!written) {
                json.release();
            }
        }
    }

    private void writeJson(ByteBuf json) {
        if (json.isReadable() && !headersSent) {
            headersSent = true;
            format.begin(http);
        }
        if (needsLineSizes()) {
            http.sendLines(json, lineEncoder.remainingLineBytes());
        } else {
            http.send(json);
        }
    }

    /** Ends the response once the backlog has been sent. */
    void finish(Status status) {
        if (isFull()) {
            pendingStatus = status;
        } else {
            end(status);
        }
    }

    private void end(Status status) {
        if (closed) {
            return;
        }
        if (encoder.isInMessage()) {
            http.abort(); // a normal end would make the truncated message look complete
        } else if (headersSent) {
            endBody(status);
        } else if (status.isOk()) {
            respond(200, http.buffer(0), GrpcGatewayFormat.HEADERS);
        } else if (format.isHttpError(status)) {
            respond(httpStatus(status.getCode()), text(format.errorBody(status)), errorHeaders(status));
        } else {
            format.begin(http);
            endBody(status);
        }
        close();
    }

    private void endBody(Status status) {
        if (!status.isOk()) {
            http.send(text(format.errorTrailer(status)));
        }
        http.end();
    }

    /** Discards the backlog and stops sending. */
    void close() {
        closed = true;
        releaseBacklog();
        chargeBacklog();
    }

    private void releaseBacklog() {
        if (backlog != null) {
            backlog.release();
            backlog = null;
        }
    }

    private void chargeBacklog() {
        int now = backlog == null ? 0 : backlog.capacity();
        if (now != chargedBytes) {
            http.memory().addBuffered(now - chargedBytes);
            chargedBytes = now;
        }
    }

    private void respond(int status, ByteBuf body, Map<String, String> extraHeaders) {
        Map<String, String> headers = new HashMap<>(extraHeaders);
        headers.put("Content-Length", Integer.toString(body.readableBytes()));
        http.sendHeaders(status, GrpcGatewayFormat.CONTENT_TYPE, headers);
        http.send(body);
        http.end();
    }

    private ByteBuf text(String text) {
        ByteBuf bytes = http.buffer(ByteBufUtil.utf8MaxBytes(text));
        ByteBufUtil.writeUtf8(bytes, text);
        return bytes;
    }

    /** Returns {@code {"code":3,"message":"…"}} with the gRPC code and description. */
    static JsonObject errorBody(Status status) {
        JsonObject body = new JsonObject();
        body.addProperty("code", status.getCode().value());
        String text = status.getDescription();
        if (text != null && !text.isEmpty()) {
            body.addProperty("message", text);
        }
        return body;
    }

    private static Map<String, String> errorHeaders(Status status) {
        return status.getCode() == Status.Code.UNAUTHENTICATED
                ? Map.of("WWW-Authenticate", String.valueOf(status.getDescription()))
                : Map.of();
    }

    /** Maps a gRPC code to an HTTP status, as grpc-gateway does. */
    static int httpStatus(Status.Code code) {
        return switch (code) {
            case OK -> 200;
            case INVALID_ARGUMENT, FAILED_PRECONDITION, OUT_OF_RANGE -> 400;
            case UNAUTHENTICATED -> 401;
            case PERMISSION_DENIED -> 403;
            case NOT_FOUND -> 404;
            case ALREADY_EXISTS, ABORTED -> 409;
            case RESOURCE_EXHAUSTED -> 429;
            case CANCELLED -> 499;
            case UNKNOWN, INTERNAL, DATA_LOSS -> 500;
            case UNIMPLEMENTED -> 501;
            case UNAVAILABLE -> 503;
            case DEADLINE_EXCEEDED -> 504;
        };
    }
}
