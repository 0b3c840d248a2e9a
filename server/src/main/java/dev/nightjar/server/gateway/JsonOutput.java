/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

import com.google.gson.JsonObject;
import dev.nightjar.wire.HttpCall;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What a call answers, as JSON in the body of an HTTP response. Owned by the call's loop.
 *
 * <pre>
 *   one answer      {"header":…}              an error   {"code":5,"message":"…"}
 *   any number      {"result":{"header":…}}   an error   {"error":{"code":5,"message":"…"}}
 *                   {"result":…}
 * </pre>
 *
 * <p>Up to {@link #PIECE_BYTES} become JSON on the loop at once. What is longer waits, and another thread makes the next
 * piece when the client takes it: a client that does not read costs no work.
 *
 * <p>Over HTTP/1.1 each message of a stream is exactly one chunk, because clients such as etcd3gw parse chunk by chunk.
 */
final class JsonOutput {

    /** Turned into JSON at a time, which takes some tenths of a millisecond. */
    static final int PIECE_BYTES = 64 * 1024;

    private static final String JSON = "application/json";
    private static final Map<String, String> BY_GRPC = Map.of("Grpc-Metadata-Content-Type", "application/grpc");

    private final JsonCall call;
    private final HttpCall http;
    private final Target target;

    /** Another thread's while it makes a piece. */
    private final JsonAnswer answers;

    /** Drives {@link #answers} if each message is to be one chunk. */
    private final SizedJsonLines lines;

    /** Measures the next message that will come in parts. */
    private @Nullable JsonMeter partsMeter;

    /** Size of the JSON of the latest message that came in parts. */
    private long partsLineBytes;

    /** What is no JSON yet: more than a piece, or the first bytes of something whose rest is to come. */
    private @Nullable ByteBuf waiting;

    private int countedBytes;
    private boolean making;
    private boolean begun;
    private boolean over;

    /** What to end with after all that waits. */
    private @Nullable Status last;

    JsonOutput(JsonCall call, HttpCall http, Target target) {
        this.call = call;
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

    /** Notes that the next bytes begin a message that comes in parts. */
    void beginParts() {
        partsLineBytes = partsMeter == null ? 0 : partsMeter.finish();
        partsMeter = null;
    }

    /** Sends messages, or a part of one, and takes the buffer over. */
    void send(ByteBuf framed) {
        ByteBuf before = waiting;
        waiting =
                before == null ? framed : ByteToMessageDecoder.MERGE_CUMULATOR.cumulate(framed.alloc(), before, framed);
        advance();
    }

    /** Sends the only message and ends; takes the buffer over. The length of a short one can go before it. */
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

    /** Whether so much waits that nothing should be added. */
    boolean isFull() {
        return waitingBytes() > PIECE_BYTES;
    }

    /** Bytes that are no JSON yet. */
    int waitingBytes() {
        return waiting == null ? 0 : waiting.readableBytes();
    }

    /** Makes JSON of what waits, as far as that is to be done now. */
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
            call.elsewhere(() -> make(view, lastLineBytes));
        }
        countWaiting();
    }

    /** On another thread: what the loop is to do then. */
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
        if (all == null) { // the client has gone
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
                call.onRoom();
            }
        }
    }

    /** Converts and consumes up to {@link #PIECE_BYTES}; see {@link SizedJsonLines#write}. */
    private ByteBuf json(ByteBuf framed, long lastLineBytes) {
        int bytes = Math.min(framed.readableBytes(), PIECE_BYTES);
        ByteBuf json = http.buffer(bytes * 3 / 2); // base64 takes a third more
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

    /** Ends the answer when all that waits has been sent. */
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
            http.abort(); // an end would make half a message look whole
        } else if (begun) {
            http.send(status.isOk() ? http.buffer(0) : error(status));
            http.end();
        } else if (status.isOk()) {
            respond(200, http.buffer(0), BY_GRPC);
        } else {
            respond(HttpErrors.http(status.getCode()), error(status), HttpErrors.headers(status));
        }
        close();
    }

    /** Nothing more is sent: the client has gone, or what it is sent cannot be made. */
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
        JsonObject body = HttpErrors.body(status);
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
}
