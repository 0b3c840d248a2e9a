/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

import com.google.gson.JsonObject;
import dev.nightjar.server.gateway.JsonAnswer.JsonMeter;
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
 * Writes the responses of a gateway call as JSON to the HTTP body. Not thread-safe; confined to the event loop.
 *
 * <pre>
 *   unary       {"header":…}              error   {"code":5,"message":"…"}
 *   streaming   {"result":{"header":…}}   error   {"error":{"code":5,"message":"…"}}
 *               {"result":…}
 * </pre>
 *
 * <p>Up to {@link #PIECE_BYTES} are converted on the event loop. A larger backlog is offloaded one batch at a time, and
 * only while the connection is writable, so a client that does not read costs no CPU time.
 *
 * <p>Over HTTP/1.1 each message of a stream is exactly one chunk, because clients such as etcd3gw parse chunk by chunk.
 */
final class JsonOutput {

    /** The input of one conversion step, which takes a fraction of a millisecond. */
    static final int PIECE_BYTES = 64 * 1024;

    private static final String JSON = "application/json";
    private static final Map<String, String> BY_GRPC = Map.of("Grpc-Metadata-Content-Type", "application/grpc");

    private final Consumer<Supplier<Runnable>> offloader;
    private final Runnable onDrained;
    private final HttpCall http;
    private final Target target;

    /** Owned by the conversion thread while a batch is offloaded. */
    private final JsonAnswer answers;

    /** Drives {@link #answers} if each message must be one chunk. */
    private final SizedJsonLines lines;

    /** Measures the next message that will be sent in parts. */
    private @Nullable JsonMeter partsMeter;

    /** The JSON size of the latest message that was sent in parts. */
    private long partsLineBytes;

    /** Unconverted bytes: either more than one batch, or an incomplete tail. */
    private @Nullable ByteBuf waiting;

    private int countedBytes;
    private boolean making;
    private boolean begun;
    private boolean over;

    /** The status to end with once the backlog has drained. */
    private @Nullable Status last;

    JsonOutput(HttpCall http, Target target, Consumer<Supplier<Runnable>> offloader, Runnable onDrained) {
        this.offloader = offloader;
        this.onDrained = onDrained;
        this.http = http;
        this.target = target;
        answers = converter(target);
        lines = new SizedJsonLines(answers, () -> new JsonMeter(converter(target)), PIECE_BYTES);
    }

    private static JsonAnswer converter(Target target) {
        return target.givesOneAnswer()
                ? new JsonAnswer(target.response().getDescriptorForType(), "", "")
                : new JsonAnswer(target.response().getDescriptorForType(), "{\"result\":", "}\n");
    }

    private boolean isChunkPerMessage() {
        return !target.givesOneAnswer() && http.isChunked();
    }

    /** See {@link dev.nightjar.wire.RawCall#newMeter}. */
    @Nullable
    Consumer<ByteBuf> newMeter() {
        if (!isChunkPerMessage()) {
            return null;
        }
        partsMeter = new JsonMeter(converter(target));
        return partsMeter::add;
    }

    /** Marks the next bytes as the start of a message that is sent in parts. */
    void beginParts() {
        partsLineBytes = partsMeter == null ? 0 : partsMeter.finish();
        partsMeter = null;
    }

    /** Sends messages, or part of one. Takes ownership of the buffer. */
    void send(ByteBuf framed) {
        ByteBuf before = waiting;
        waiting =
                before == null ? framed : ByteToMessageDecoder.MERGE_CUMULATOR.cumulate(framed.alloc(), before, framed);
        advance();
    }

    /**
     * Sends the only message and ends the response, with a {@code Content-Length} if it is small. Takes ownership of
     * the buffer.
     */
    void reply(ByteBuf framed) {
        if (begun || framed.readableBytes() > PIECE_BYTES || !target.givesOneAnswer()) {
            send(framed);
            finish(Status.OK);
            return;
        }
        try {
            respond(200, json(framed, 0), BY_GRPC);
        } finally {
            framed.release();
        }
    }

    /** Returns whether the backlog exceeds one batch, which applies backpressure to the handler. */
    boolean isFull() {
        return waitingBytes() > PIECE_BYTES;
    }

    int waitingBytes() {
        return waiting == null ? 0 : waiting.readableBytes();
    }

    /**
     * Converts a small backlog immediately, or offloads the next batch of a large one if the connection is writable.
     */
    void advance() {
        ByteBuf all = waiting;
        if (all != null && !isFull()) {
            put(json(all, partsLineBytes));
            if (!all.isReadable()) {
                drop();
            }
        } else if (all != null && !making && http.isWritable()) {
            making = true;
            ByteBuf view = all.retainedSlice();
            long lastLineBytes = partsLineBytes;
            offloader.accept(() -> make(view, lastLineBytes));
        }
        countWaiting();
    }

    /** Runs on the conversion thread and returns the continuation for the event loop. */
    private Runnable make(ByteBuf view, long lastLineBytes) {
        try {
            ByteBuf json = json(view, lastLineBytes);
            int bytes = view.readerIndex();
            return () -> made(json, bytes);
        } finally {
            view.release();
        }
    }

    private void made(ByteBuf json, int bytes) {
        making = false;
        ByteBuf all = waiting;
        if (all == null) { // the client has disconnected
            json.release();
            return;
        }
        all.skipBytes(bytes);
        put(json);
        advance();
        if (!isFull()) {
            if (last != null) {
                end(last);
            } else {
                onDrained.run();
            }
        }
    }

    /** Converts and consumes up to {@link #PIECE_BYTES}; see {@link SizedJsonLines#write}. */
    private ByteBuf json(ByteBuf framed, long lastLineBytes) {
        int bytes = Math.min(framed.readableBytes(), PIECE_BYTES);
        ByteBuf json = http.buffer(bytes * 3 / 2); // base64 adds a third
        boolean written = false;
        try {
            if (isChunkPerMessage()) {
                lines.write(framed, lastLineBytes, json);
            } else {
                ByteBuf slice = framed.slice(framed.readerIndex(), bytes);
                answers.write(slice, json);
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

    private void put(ByteBuf json) {
        if (json.isReadable() && !begun) {
            begun = true;
            http.begin(200, JSON, BY_GRPC);
        }
        if (isChunkPerMessage()) {
            http.sendLines(json, lines.missingBytes());
        } else {
            http.send(json);
        }
    }

    /** Ends the response once the backlog has been sent. */
    void finish(Status status) {
        if (isFull()) {
            last = status;
        } else {
            end(status);
        }
    }

    private void end(Status status) {
        if (over) {
            return;
        }
        if (answers.isInMessage()) {
            http.abort(); // a normal end would make the truncated message look complete
        } else if (begun) {
            http.send(status.isOk() ? http.buffer(0) : error(status));
            http.end();
        } else if (status.isOk()) {
            respond(200, http.buffer(0), BY_GRPC);
        } else {
            respond(httpStatus(status.getCode()), error(status), errorHeaders(status));
        }
        close();
    }

    /** Discards the backlog and stops sending. */
    void close() {
        over = true;
        drop();
        countWaiting();
    }

    private void drop() {
        if (waiting != null) {
            waiting.release();
            waiting = null;
        }
    }

    private void countWaiting() {
        int now = waitingBytes();
        if (now != countedBytes) {
            http.keeps(now - countedBytes);
            countedBytes = now;
        }
    }

    private void respond(int status, ByteBuf body, Map<String, String> more) {
        Map<String, String> headers = new HashMap<>(more);
        headers.put("content-length", Integer.toString(body.readableBytes()));
        http.begin(status, JSON, headers);
        http.send(body);
        http.end();
    }

    private ByteBuf error(Status status) {
        JsonObject body = errorBody(status);
        if (target.givesOneAnswer()) {
            return text(body.toString());
        }
        JsonObject line = new JsonObject();
        line.add("error", body);
        return text(line + "\n");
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
