/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.websocketx.WebSocketFrame;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Function;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/** An HTTP/1.1 request and its answer; owned by the connection's loop, answered from any thread. */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class Http1Exchange implements HttpExchange {

    private final Http1Connection connection;
    private final ChannelHandlerContext ctx;
    private final HttpRequest request;
    private final HttpTarget target;
    private final HttpHeaders answerHeaders = new DefaultHttpHeaders();
    private final AtomicBoolean responded = new AtomicBoolean();

    private @Nullable SoleCall call;
    private boolean staysOpen;
    private boolean answered;

    /** The request has come to its end. */
    private boolean whole;

    private long droppedBytes;

    Http1Exchange(Http1Connection connection, ChannelHandlerContext ctx, HttpRequest request, HttpTarget target) {
        this.connection = connection;
        this.ctx = ctx;
        this.request = request;
        this.target = target;
        staysOpen = HttpUtil.isKeepAlive(request);
    }

    // ---- the connection's side ----

    /** Whether the request has come and the answer has left: the next one's turn. */
    boolean isDone() {
        return whole && answered;
    }

    boolean staysOpen() {
        return staysOpen;
    }

    /** Whether the handler asks for the request's body by itself. */
    boolean isOpened() {
        return call != null;
    }

    /** A part of the body has come, borrowed. */
    void onBody(ByteBuf piece, boolean last) {
        whole = last;
        if (call instanceof Http1Call open && !open.isOver()) {
            open.onBody(piece, last);
        } else {
            drop(piece.readableBytes());
        }
        if (last) {
            connection.readNext(ctx); // tells that the client has gone, or brings its next request
            connection.proceed(ctx);
        }
    }

    /** The body cannot be read on, nor what is behind it. */
    void onInputFailed(Status status) {
        whole = true;
        staysOpen = false;
        if (call != null) {
            call.onInputFailed(status);
        }
        connection.proceed(ctx);
    }

    private void drop(int bytes) {
        droppedBytes += bytes;
        if (droppedBytes
                > (long) WebSocketCall.TEXT_FACTOR
                        * connection.config().limits().maxMessageBytes()) {
            ctx.close();
        } else if (!whole) {
            connection.readLater(ctx);
        }
    }

    void onFrame(WebSocketFrame frame) {
        if (call instanceof WebSocketCall socket) {
            socket.onFrame(frame);
        }
    }

    void onClosed() {
        if (call != null) {
            call.onClosed();
        }
    }

    /** The answer's last part is being written. */
    void leaves(ChannelFuture lastWrite) {
        lastWrite.addListener(written -> {
            if (!written.isSuccess()) {
                return; // the connection is gone
            }
            answered = true;
            if (!whole) {
                connection.awaitRequest(ctx); // the rest of this one
            }
            connection.proceed(ctx);
        });
    }

    /** Answers with an error and closes, unless the handler has answered. */
    void fail(HttpResponseStatus status) {
        if (responded.compareAndSet(false, true)) {
            staysOpen = false;
            write(status.code(), Http1Connection.PLAIN_TEXT, Http1Connection.text(status), Map.of());
        } else if (call != null) {
            call.abort();
        }
    }

    // ---- the handler's side ----

    @Override
    public String method() {
        return request.method().name();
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
        return request.headers().get(name);
    }

    @Override
    public void eachHeader(BiConsumer<String, String> header) {
        request.headers().forEach(sent -> header.accept(sent.getKey().toLowerCase(Locale.ROOT), sent.getValue()));
    }

    @Override
    public @Nullable SSLSession tlsSession() {
        return Peers.tlsSession(ctx.channel());
    }

    @Override
    public void answerHeader(String name, String value) {
        answerHeaders.set(name, value);
    }

    @Override
    public boolean wantsWebSocket() {
        return WebSocketCall.isWantedBy(request);
    }

    @Override
    public void open(Function<HttpCall, HttpCall.Listener> handler) {
        takeAnswer();
        call = wantsWebSocket()
                ? WebSocketCall.open(connection, ctx, request, answerHeaders, handler)
                : new Http1Call(connection, ctx, this, handler);
    }

    @Override
    public void respond(int status, String contentType, byte[] content, Map<String, String> extra) {
        takeAnswer();
        if (ctx.executor().inEventLoop()) {
            write(status, contentType, content, extra);
        } else {
            ctx.executor().execute(() -> write(status, contentType, content, extra));
        }
    }

    private void takeAnswer() {
        if (!responded.compareAndSet(false, true)) {
            throw new IllegalStateException("this request has been answered");
        }
    }

    private void write(int status, String contentType, byte[] content, Map<String, String> extra) {
        RequestBudget.Reservation unsent = connection.account().reserve(ctx::close);
        if (!unsent.tryRetainResponse(content.length)) {
            Http1Connection.reject(ctx, RequestBudget.TOO_MANY_BYTES);
            return;
        }
        var response = new DefaultFullHttpResponse(
                HttpVersion.HTTP_1_1, HttpResponseStatus.valueOf(status), Unpooled.wrappedBuffer(content));
        response.headers().setInt(HttpHeaderNames.CONTENT_LENGTH, content.length);
        leaves(ctx.writeAndFlush(withHeaders(response, contentType, extra)).addListener(sent -> unsent.release()));
    }

    boolean supportsChunks() {
        return request.protocolVersion().compareTo(HttpVersion.HTTP_1_1) >= 0;
    }

    /** The beginning of an answer that comes in pieces. */
    HttpResponse head(int status, String contentType, Map<String, String> extra) {
        var response = new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.valueOf(status));
        if (!extra.containsKey(HttpHeaderNames.CONTENT_LENGTH.toString())) {
            boolean chunks = supportsChunks();
            HttpUtil.setTransferEncodingChunked(response, chunks);
            staysOpen &= chunks; // an old client knows an end only by the connection's
        }
        return withHeaders(response, contentType, extra);
    }

    private <R extends HttpResponse> R withHeaders(R response, String contentType, Map<String, String> extra) {
        response.headers().set(HttpHeaderNames.CONTENT_TYPE, contentType).add(answerHeaders);
        extra.forEach(response.headers()::set);
        staysOpen &= !connection.isDraining();
        HttpUtil.setKeepAlive(response, staysOpen);
        return response;
    }
}
