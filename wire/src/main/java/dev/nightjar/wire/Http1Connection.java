/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.Status;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.TooLongFrameException;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.netty.handler.codec.http.websocketx.WebSocketFrame;
import io.netty.util.concurrent.Future;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One HTTP/1.1 connection; owned by its loop.
 *
 * <p>One request at a time: the next begins when the answer to the one before has left, so that pipelined requests wait
 * in order and under the socket's flow control. Nothing is read that nobody asks for, but for one message while an
 * answer is made: reading is how the client's end is noticed.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
public final class Http1Connection extends SimpleChannelInboundHandler<Object> {

    static final String PLAIN_TEXT = "text/plain; charset=utf-8";
    static final String JSON = "application/json";

    private static final Logger LOG = LoggerFactory.getLogger(Http1Connection.class);

    /** Longest request line; queries on this port are short. */
    private static final int MAX_LINE_BYTES = 8 * 1024;

    /** Requests that may wait: more than one read can bring, and nothing is read while they do. */
    private static final int MAX_PIPELINED = 8 * 1024;

    /** Whether one message more is wanted. */
    private enum Reading {
        NOTHING,
        ASKED_FOR,
        UNDER_WAY
    }

    private final PortConfig config;
    private final RequestBudget.Account account;
    private final Http1InputMeter meter;
    private @Nullable Future<?> timeout;
    private @Nullable Http1Exchange current;

    /** Asks for a WebSocket, which begins when the request is whole. */
    private @Nullable HttpRequest upgrade;

    /** Came while the one before was being answered. */
    private @Nullable HttpRequest next;

    private Reading reading = Reading.NOTHING;

    private boolean draining;

    /** Stays charged, because the decoder keeps the buffer that it has grown for the longest header. */
    private long largestCallBytes;

    private long currentCallBytes;

    private Http1Connection(PortConfig config, Channel channel) {
        this.config = config;
        account = config.account(channel);
        meter = new Http1InputMeter(
                account, () -> evict(channel.pipeline().context(this), RequestBudget.TOO_MANY_BYTES));
    }

    public static void addTo(ChannelPipeline pipeline, PortConfig config) {
        var limits = new HttpDecoderConfig()
                .setMaxInitialLineLength(MAX_LINE_BYTES)
                .setMaxHeaderSize(config.limits().maxHeaderListBytes());
        var connection = new Http1Connection(config, pipeline.channel());
        pipeline.addLast(connection.meter);
        pipeline.addLast(new HttpServerCodec(limits, MAX_PIPELINED));
        pipeline.addLast(connection.meter.messageQueue());
        pipeline.addLast(connection);
    }

    PortConfig config() {
        return config;
    }

    RequestBudget.Account account() {
        return account;
    }

    void onUpgrade() {
        meter.onUpgrade();
    }

    boolean isDraining() {
        return draining;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        ctx.channel().config().setAutoRead(false);
        awaitRequest(ctx);
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        stopTimer();
        Http1Exchange open = current;
        if (open != null) {
            current = null;
            open.onClosed();
        }
    }

    /** Gives the client some time for a request, or for what is missing of one. */
    void awaitRequest(ChannelHandlerContext ctx) {
        stopTimer();
        long nanos = config.tuning().headerTimeout().toNanos();
        timeout = ctx.executor().schedule(() -> ctx.close(), nanos, TimeUnit.NANOSECONDS);
        readNext(ctx);
    }

    private void stopTimer() {
        Future<?> timer = timeout;
        if (timer != null) {
            timer.cancel(false);
            timeout = null;
        }
    }

    /** Reads one message more; in a task of its own, as there may be one already whose handling reads again. */
    void readLater(ChannelHandlerContext ctx) {
        if (ask()) {
            ctx.executor().execute(() -> read(ctx));
        }
    }

    /**
     * Reads what may be the next request, in the loop's next round: a client that has sent thousands ahead leaves
     * others their turn between them.
     */
    void readNext(ChannelHandlerContext ctx) {
        if (ask()) {
            ctx.executor().schedule(() -> read(ctx), 0, TimeUnit.NANOSECONDS);
        }
    }

    /** Notes that a message is to be read; returns false if one is there already, or will be. */
    private boolean ask() {
        if (reading != Reading.NOTHING || next != null) {
            return false;
        }
        reading = Reading.ASKED_FOR;
        return true;
    }

    private void read(ChannelHandlerContext ctx) {
        reading = Reading.UNDER_WAY;
        ctx.read();
    }

    /** What was read may have been too little for a message. */
    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        if (reading == Reading.UNDER_WAY) {
            ctx.read();
        }
    }

    @Override
    protected void channelRead0(ChannelHandlerContext ctx, Object message) {
        reading = Reading.NOTHING;
        meter.onDequeued(message);
        switch (message) {
            case HttpRequest request -> onRequest(ctx, request);
            case HttpContent part -> onBody(ctx, part);
            case WebSocketFrame frame when current != null -> current.onFrame(frame);
            default -> ctx.close(); // bytes that came before a WebSocket was agreed on
        }
    }

    private void onRequest(ChannelHandlerContext ctx, HttpRequest request) {
        long callBytes = callBytes(request);
        if (!account.tryOpenCall(callBytes + Math.max(0, callBytes - largestCallBytes))) {
            evict(ctx, RequestBudget.TOO_MANY_CALLS);
            return;
        }
        largestCallBytes = Math.max(largestCallBytes, callBytes);
        if (current == null) {
            begin(ctx, request);
        } else {
            next = request;
        }
    }

    private static long callBytes(HttpRequest request) {
        return RequestBudget.CALL_BYTES + Http1InputMeter.headBytes(request);
    }

    /** Closes the connection for want of memory, without waiting for the client to read why. */
    private void evict(ChannelHandlerContext ctx, Status status) {
        if (current == null) {
            reject(ctx, status);
        } else {
            current.onInputFailed(status);
        }
        ctx.close();
    }

    /** Responds that the budget is exhausted, and closes. */
    static void reject(ChannelHandlerContext ctx, Status status) {
        respondAndClose(ctx, HttpResponseStatus.TOO_MANY_REQUESTS, JSON, json(status));
    }

    /** Returns one of the budget's errors in the format of the JSON gateway. */
    static byte[] json(Status status) {
        return ("{\"code\":" + status.getCode().value() + ",\"message\":\"" + status.getDescription() + "\"}")
                .getBytes(StandardCharsets.US_ASCII);
    }

    private void begin(ChannelHandlerContext ctx, HttpRequest request) {
        stopTimer();
        if (!isEncodingKnown(request)) {
            refuse(ctx, HttpResponseStatus.NOT_IMPLEMENTED);
        } else if (request.decoderResult().isFailure()) {
            refuse(ctx, malformed(request.decoderResult().cause()));
        } else if (!namesOneHost(request)) {
            refuse(ctx, HttpResponseStatus.BAD_REQUEST);
        } else if (WebSocketCall.isWantedBy(request)) {
            upgrade = request;
            awaitRequest(ctx);
        } else {
            serve(ctx, request);
        }
    }

    private void onBody(ChannelHandlerContext ctx, HttpContent part) {
        boolean last = part instanceof LastHttpContent;
        HttpRequest wantsSocket = upgrade;
        if (wantsSocket != null && last) {
            upgrade = null;
            stopTimer();
            serve(ctx, wantsSocket);
        }
        if (current == null) {
            ctx.close();
        } else if (part.decoderResult().isFailure()) {
            boolean tooLong = part.decoderResult().cause() instanceof TooLongFrameException;
            current.onInputFailed(Status.INVALID_ARGUMENT.withDescription(
                    tooLong ? "header line too long" : "invalid byte in chunk length"));
        } else {
            current.onBody(part.content(), last);
        }
    }

    private void serve(ChannelHandlerContext ctx, HttpRequest request) {
        HttpTarget target;
        try {
            target = HttpTarget.parse(request.uri());
        } catch (IllegalArgumentException e) {
            refuse(ctx, HttpResponseStatus.BAD_REQUEST);
            return;
        }
        if (HttpUtil.is100ContinueExpected(request)) {
            ctx.writeAndFlush(new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE));
        }
        var exchange = new Http1Exchange(this, ctx, request, target);
        current = exchange;
        currentCallBytes = callBytes(request);
        try {
            config.http().handle(exchange);
        } catch (RuntimeException e) {
            LOG.error("{} {} failed", request.method(), request.uri(), e);
            exchange.fail(HttpResponseStatus.INTERNAL_SERVER_ERROR);
        }
        if (!exchange.isOpened()) {
            readLater(ctx);
        }
    }

    /** Goes on to the next request if the current one is done. */
    void proceed(ChannelHandlerContext ctx) {
        Http1Exchange done = current;
        if (done == null || !done.isDone()) {
            return;
        }
        current = null;
        account.closeCall(currentCallBytes);
        HttpRequest waiting = next;
        if (draining || !done.staysOpen()) {
            ctx.close();
        } else if (waiting != null) {
            next = null;
            begin(ctx, waiting);
        } else {
            awaitRequest(ctx);
        }
    }

    /** A request with two hosts may mean another to whoever passed it on; HTTP/1.0 knows none. */
    private static boolean namesOneHost(HttpRequest request) {
        int hosts = request.headers().getAll(HttpHeaderNames.HOST).size();
        return hosts == 1 || (hosts == 0 && request.protocolVersion().compareTo(HttpVersion.HTTP_1_1) < 0);
    }

    private static boolean isEncodingKnown(HttpRequest request) {
        return request.headers().getAll(HttpHeaderNames.TRANSFER_ENCODING).stream()
                .allMatch(HttpHeaderValues.CHUNKED::contentEqualsIgnoreCase);
    }

    private static HttpResponseStatus malformed(Throwable cause) {
        return switch (cause) {
            case TooLongHttpHeaderException _ -> HttpResponseStatus.REQUEST_HEADER_FIELDS_TOO_LARGE;
            case TooLongHttpLineException _ -> HttpResponseStatus.REQUEST_URI_TOO_LONG;
            default -> HttpResponseStatus.BAD_REQUEST;
        };
    }

    /** Answers what cannot be understood, and closes: nobody knows where the next request would begin. */
    private static void refuse(ChannelHandlerContext ctx, HttpResponseStatus status) {
        respondAndClose(ctx, status, PLAIN_TEXT, text(status));
    }

    private static void respondAndClose(
            ChannelHandlerContext ctx, HttpResponseStatus status, String contentType, byte[] text) {
        var response = new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, status, Unpooled.wrappedBuffer(text));
        response.headers()
                .set(HttpHeaderNames.CONTENT_TYPE, contentType)
                .setInt(HttpHeaderNames.CONTENT_LENGTH, text.length);
        HttpUtil.setKeepAlive(response, false);
        ctx.writeAndFlush(response).addListener(ChannelFutureListener.CLOSE);
    }

    static byte[] text(HttpResponseStatus status) {
        return (status.code() + " " + status.reasonPhrase() + "\n").getBytes(StandardCharsets.US_ASCII);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
        if (event instanceof Status status) {
            if (current != null) {
                current.onInputFailed(status);
            }
        } else if (event != Drain.INSTANCE) {
            super.userEventTriggered(ctx, event);
        } else if (current != null) {
            draining = true;
        } else {
            ctx.close();
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        LOG.debug("connection {} broke", ctx.channel(), cause);
        ctx.close();
    }
}
