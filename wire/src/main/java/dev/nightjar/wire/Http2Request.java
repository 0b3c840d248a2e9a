/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import dev.nightjar.wire.grpc.GrpcHeaders;
import io.grpc.Metadata;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Stream;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Function;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A plain request on an HTTP/2 stream; owned by the connection's loop, answered from any thread. */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class Http2Request implements HttpExchange, StreamOwner {

    private static final Logger LOG = LoggerFactory.getLogger(Http2Request.class);

    private final ServerConnection connection;
    private final Http2Stream stream;
    private final Http2Headers headers;
    private final RequestBudget.Reservation unsent;
    private final Map<String, String> answerHeaders = new LinkedHashMap<>();
    private final AtomicBoolean responded = new AtomicBoolean();

    private HttpTarget target = new HttpTarget("", "");
    private @Nullable Http2Call call;
    private boolean closed;

    Http2Request(ServerConnection connection, Http2Stream stream, Http2Headers headers) {
        this.connection = connection;
        this.stream = stream;
        this.headers = headers;
        unsent = connection.account().reserve(this::evict);
    }

    private void evict() {
        var ctx = connection.ctx();
        connection.resetStream(ctx, stream.id(), Http2Error.ENHANCE_YOUR_CALM.code(), ctx.newPromise());
        connection.output().requestFlush();
    }

    void start(boolean endOfStream) {
        if (connection.room().isOverfull()) {
            refuse(HttpResponseStatus.SERVICE_UNAVAILABLE);
            return;
        }
        try {
            target = HttpTarget.parse(headers.path().toString());
        } catch (IllegalArgumentException e) {
            refuse(HttpResponseStatus.BAD_REQUEST);
            return;
        }
        try {
            connection.config().http().handle(this);
        } catch (RuntimeException e) {
            LOG.error("{} {} failed", headers.method(), headers.path(), e);
            refuse(HttpResponseStatus.INTERNAL_SERVER_ERROR);
        }
        if (endOfStream) {
            onHalfClose();
        }
    }

    // ---- the stream's side ----

    @Override
    public int onData(ByteBuf data, boolean endOfStream) {
        Http2Call open = call;
        return open == null ? data.readableBytes() : open.onData(data, endOfStream);
    }

    @Override
    public void onHalfClose() {
        if (call != null) {
            call.onHalfClose();
        }
    }

    @Override
    public void onStreamClosed() {
        closed = true;
        unsent.release();
        if (call != null) {
            call.onStreamClosed();
        }
    }

    @Override
    public void onMaybeWritable() {
        if (call != null) {
            call.onMaybeWritable();
        }
    }

    @Override
    public void onSent(int bytes) {
        if (call != null) {
            call.output().onSent(bytes);
        }
    }

    @Override
    public void making(long expectedBytes) {
        if (call != null) {
            call.output().making(expectedBytes);
        }
    }

    @Override
    public void proceed(Runnable task) {
        task.run();
    }

    // ---- the handler's side ----

    @Override
    public String method() {
        return headers.method().toString();
    }

    @Override
    public String path() {
        return target.path();
    }

    @Override
    public Map<String, List<String>> query() {
        return target.query();
    }

    @Override
    public @Nullable String header(String name) {
        String wanted = name.equalsIgnoreCase("host") ? ":authority" : name.toLowerCase(Locale.ROOT);
        @Nullable CharSequence value = headers.get(wanted);
        return value == null ? null : value.toString();
    }

    @Override
    public void eachHeader(BiConsumer<String, String> header) {
        headers.forEach(sent -> {
            String name = sent.getKey().toString();
            if (!name.startsWith(":")) {
                header.accept(name, sent.getValue().toString());
            }
        });
    }

    @Override
    public @Nullable SSLSession tlsSession() {
        return connection.tlsSession();
    }

    @Override
    public void answerHeader(String name, String value) {
        answerHeaders.put(name, value);
    }

    /** The block that begins the answer. */
    Http2Headers answer(int status, String contentType, Map<String, String> extra) {
        Http2Headers answer = new DefaultHttp2Headers()
                .status(Integer.toString(status))
                .set(HttpHeaderNames.CONTENT_TYPE, contentType);
        answerHeaders.forEach((name, value) -> answer.set(name.toLowerCase(Locale.ROOT), value));
        extra.forEach((name, value) -> answer.set(name.toLowerCase(Locale.ROOT), value));
        return answer;
    }

    @Override
    public void open(Function<HttpCall, HttpCall.Listener> handler) {
        if (!responded.compareAndSet(false, true)) {
            throw new IllegalStateException("this request has been answered");
        }
        call = new Http2Call(connection, stream, this, handler);
    }

    @Override
    public void respond(int status, String contentType, byte[] content, Map<String, String> extra) {
        if (!responded.compareAndSet(false, true)) {
            throw new IllegalStateException("this request has been answered");
        }
        var loop = connection.loop();
        if (loop.inEventLoop()) {
            write(status, contentType, content, extra);
        } else {
            loop.execute(() -> write(status, contentType, content, extra));
        }
    }

    private void refuse(HttpResponseStatus status) {
        if (responded.compareAndSet(false, true)) {
            write(status.code(), Http1Connection.PLAIN_TEXT, Http1Connection.text(status), Map.of());
        } else if (call != null) {
            call.abort();
        }
    }

    private void write(int status, String contentType, byte[] content, Map<String, String> extra) {
        if (closed) {
            return;
        }
        if (!unsent.tryRetainResponse(content.length)) {
            var error = GrpcHeaders.trailersOnly(429, RequestBudget.TOO_MANY_BYTES, new Metadata());
            connection.output().writeEnd(stream, error);
            return;
        }
        Http2Headers answer = answer(status, contentType, extra).setInt(HttpHeaderNames.CONTENT_LENGTH, content.length);
        if (content.length == 0 || HttpMethod.HEAD.asciiName().contentEquals(headers.method())) {
            connection.output().writeEnd(stream, answer);
        } else {
            connection.output().writeHeaders(stream, answer);
            connection.output().writeLastData(stream, this, Unpooled.wrappedBuffer(content));
        }
    }
}
