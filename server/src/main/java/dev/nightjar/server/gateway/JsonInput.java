/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

import com.google.gson.Strictness;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.MalformedJsonException;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.RequestBudget;
import io.grpc.Status;
import io.grpc.StatusException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.Reader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * What the client sends on a call: one JSON object for each request, also several in a body that is still coming. Owned
 * by the call's loop. Nothing is handed on while the handler has stopped reading.
 *
 * <p>A request of up to {@link #SHORT_BYTES} is parsed on the loop at once, a longer one on another thread: one with very
 * many values takes some fifty milliseconds.
 */
final class JsonInput {

    private static final JsonFormat.Parser PARSER = JsonFormat.parser().ignoringUnknownFields();

    /** Parsed in a millisecond, whatever is in it. */
    static final int SHORT_BYTES = 8 * 1024;

    private static final Status CUT_OFF = Status.INVALID_ARGUMENT.withDescription("unexpected EOF");

    /** Estimated heap of one value in the parser's tree and in the message that is built from it. */
    private static final int VALUE_BYTES = 128;

    /** A parser may quote what it was given. */
    private static final int MAX_REASON_LENGTH = 200;

    private final JsonCall call;
    private final HttpCall http;
    private final Target target;
    private final JsonObjects objects;
    private final RequestBudget.Reservation reservation;

    /** Memory of the request that another thread parses. It stays charged if the call ends meanwhile. */
    private long parsingBytes;

    /** Has been parsed there, and comes next. */
    private @Nullable ByteBuf parsed;

    private boolean reading = true;
    private boolean delivering;

    /** The client's body has come to its end. */
    private boolean bodyEnded;

    /** The handler has all requests that it will get. */
    private volatile boolean done;

    JsonInput(JsonCall call, HttpCall http, Target target) {
        this.call = call;
        this.http = http;
        this.target = target;
        objects = new JsonObjects(target.maxTextBytes(), http::buffer);
        reservation = http.reserve(() -> call.fail(RequestBudget.TOO_MANY_BYTES));
    }

    void onBody(ByteBuf piece) {
        if (!done) {
            objects.add(piece);
        }
        deliver();
    }

    void onEnd() {
        bodyEnded = true;
        deliver();
    }

    void read(boolean enabled) {
        reading = enabled;
        if (enabled) {
            deliver();
        }
    }

    /** Whether the handler may get more requests. */
    boolean isOpen() {
        return !done;
    }

    /** The call has ended: drops what was kept. */
    void close() {
        done = true;
        objects.close();
        if (parsed != null) {
            parsed.release();
            parsed = null;
        }
        var _ = reservation.tryResize(parsingBytes); // shrinks
    }

    /** Hands on all that has come and that is wanted. */
    private void deliver() {
        if (delivering) {
            return;
        }
        delivering = true;
        try {
            while (isFlowing() && deliverNext()) {
                // as long as there are whole objects
            }
            charge(parsingBytes);
            if (bodyEnded && isFlowing()) {
                deliverEnd();
            }
        } catch (StatusException e) {
            call.fail(e.getStatus());
        } finally {
            delivering = false;
        }
        if (!bodyEnded && parsingBytes == 0 && (reading || done)) {
            http.read();
        }
    }

    private boolean isFlowing() {
        return reading && !done && parsingBytes == 0;
    }

    private boolean deliverNext() throws StatusException {
        ByteBuf ready = parsed;
        if (ready != null) {
            parsed = null;
            deliver(ready);
            return true;
        }
        ByteBuf json = objects.next();
        if (json == null) {
            return false;
        }
        reservation.markProgress();
        try {
            if (json.readableBytes() <= SHORT_BYTES) {
                deliver(message(json));
            } else {
                long bytes = json.readableBytes() + (long) VALUE_BYTES * objects.lastValues();
                charge(bytes);
                ByteBuf retained = json.retain();
                parsingBytes = bytes;
                call.elsewhere(() -> parseLong(retained));
            }
        } finally {
            json.release();
        }
        return true;
    }

    private void charge(long forParsing) throws StatusException {
        if (!reservation.tryResize(forParsing + objects.capacity() + (parsed == null ? 0 : parsed.capacity()))) {
            throw RequestBudget.TOO_MANY_BYTES.asException();
        }
    }

    /** On another thread: what the loop is to do then. */
    private Runnable parseLong(ByteBuf json) {
        try {
            if (done) {
                return this::endParsing;
            }
            ByteBuf message = message(json);
            return () -> goOn(message);
        } catch (StatusException e) {
            return () -> {
                endParsing();
                call.fail(e.getStatus());
            };
        } finally {
            json.release();
        }
    }

    /** The other thread is done with its request, one way or the other. */
    void endParsing() {
        parsingBytes = 0;
        if (done) {
            reservation.release();
        }
    }

    private void goOn(ByteBuf message) {
        endParsing();
        if (done) {
            message.release();
        } else {
            parsed = message;
            deliver();
        }
    }

    private void deliverEnd() throws StatusException {
        if (objects.keptBytes() > 0) {
            throw CUT_OFF.asException();
        }
        if (target.takesOneRequest()) {
            deliver(http.buffer(0)); // no body stands for an object without fields
        } else {
            done = true;
            call.onLastRequest();
        }
    }

    private void deliver(ByteBuf message) {
        reservation.release(); // the call charges the message; what is left here is charged again afterwards
        call.onRequest(message);
        if (target.takesOneRequest()) {
            close(); // what follows the first object is ignored, as etcd does
            call.onLastRequest();
        }
    }

    /** Any thread. */
    private ByteBuf message(ByteBuf json) throws StatusException {
        Message request = parse(json);
        int bytes = request.getSerializedSize();
        int max = target.maxMessageBytes();
        if (bytes > max) {
            throw Status.RESOURCE_EXHAUSTED
                    .withDescription("grpc: received message larger than max (" + bytes + " vs. " + max + ")")
                    .asException();
        }
        ByteBuf message = http.buffer(bytes);
        try {
            CodedOutputStream out = CodedOutputStream.newInstance(message.nioBuffer(0, bytes));
            request.writeTo(out);
            out.flush();
        } catch (IOException e) {
            message.release();
            throw new UncheckedIOException(e);
        }
        return message.writerIndex(bytes);
    }

    private Message parse(ByteBuf json) throws StatusException {
        Message.Builder request = target.request().newBuilderForType();
        try {
            checkSyntax(json);
            PARSER.merge(reader(json), request);
        } catch (IOException e) {
            throw Status.INVALID_ARGUMENT
                    .withDescription("malformed request: " + reason(e))
                    .withCause(e)
                    .asException();
        }
        return request.build();
    }

    /**
     * {@link JsonFormat} also accepts comments, other quotes and other separators, which would hide any number of values
     * from the limit in {@link JsonObjects}. This pass builds no tree.
     */
    private static void checkSyntax(ByteBuf json) throws IOException {
        JsonReader strict = new JsonReader(reader(json));
        strict.setStrictness(Strictness.STRICT);
        try {
            strict.skipValue();
        } catch (MalformedJsonException e) {
            // Gson's own message advises the reader to turn on lenient parsing.
            throw new MalformedJsonException("invalid JSON at " + strict.getPath());
        }
    }

    private static Reader reader(ByteBuf json) {
        return new InputStreamReader(new ByteBufInputStream(json.duplicate()), StandardCharsets.UTF_8);
    }

    /** What the parser found, without what it says about itself. */
    private static String reason(Throwable failure) {
        Throwable first = failure;
        while (first.getCause() != null) {
            first = first.getCause();
        }
        String text = String.valueOf(first.getMessage()).lines().findFirst().orElse("");
        return text.substring(0, Math.min(text.length(), MAX_REASON_LENGTH));
    }
}
