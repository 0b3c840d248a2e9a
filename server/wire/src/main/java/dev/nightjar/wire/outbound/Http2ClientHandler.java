/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.outbound;

import dev.nightjar.base.Supervisor;
import dev.nightjar.wire.grpc.GrpcHeaders;
import dev.nightjar.wire.grpc.MessageDeframer;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.http2.DefaultHttp2Connection;
import io.netty.handler.codec.http2.DefaultHttp2ConnectionDecoder;
import io.netty.handler.codec.http2.DefaultHttp2ConnectionEncoder;
import io.netty.handler.codec.http2.DefaultHttp2FrameReader;
import io.netty.handler.codec.http2.DefaultHttp2FrameWriter;
import io.netty.handler.codec.http2.Http2ConnectionDecoder;
import io.netty.handler.codec.http2.Http2ConnectionEncoder;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameAdapter;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Settings;
import io.netty.handler.codec.http2.Http2Stream;
import io.netty.util.concurrent.Future;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * An HTTP/2 client connection that carries exactly one gRPC call; closing either closes both. Not thread-safe; confined
 * to the event loop.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class Http2ClientHandler extends Http2ConnectionHandler implements ClientStream, MessageDeframer.Listener {

    private static final Status CONNECTION_CLOSED = Status.UNAVAILABLE.withDescription("the connection was closed");
    private static final Status KEEPALIVE_TIMEOUT = Status.UNAVAILABLE.withDescription("keepalive timeout");
    private static final Status OPEN_TIMEOUT = Status.UNAVAILABLE.withDescription("timed out opening the stream");
    private static final Status CLOSED_LOCALLY = Status.UNAVAILABLE.withDescription("closed locally");

    /** Bounds the bytes in flight. A large window costs no memory, because messages are delivered on arrival. */
    private static final int WINDOW_BYTES = 16 << 20;

    private final StreamClient.Limits limits;
    private final Http2Headers requestHeaders;
    private final Listener listener;
    private final MessageDeframer deframer = new MessageDeframer(ByteBufAllocator.DEFAULT, this);

    /** Messages sent before the connection was established. */
    private final Queue<ByteBuf> pendingMessages = new ArrayDeque<>();

    private @Nullable Future<Channel> connectFuture;
    private @Nullable ChannelHandlerContext context;
    private @Nullable Future<?> pingTimer;
    private int streamId;
    private boolean responded;
    private int pingsSinceLastRead;
    private boolean flushScheduled;
    private boolean closed;

    private Http2ClientHandler(
            Http2ConnectionDecoder decoder,
            Http2ConnectionEncoder encoder,
            StreamClient.Limits limits,
            Http2Headers requestHeaders,
            Listener listener) {
        super(
                decoder,
                encoder,
                new Http2Settings().initialWindowSize(WINDOW_BYTES).pushEnabled(false),
                true);
        this.limits = limits;
        this.requestHeaders = requestHeaders;
        this.listener = listener;
        decoder.frameListener(new FrameListener());
    }

    static Http2ClientHandler create(StreamClient.Limits limits, Http2Headers requestHeaders, Listener listener) {
        var connection = new DefaultHttp2Connection(false);
        var encoder = new DefaultHttp2ConnectionEncoder(connection, new DefaultHttp2FrameWriter());
        var decoder = new DefaultHttp2ConnectionDecoder(connection, encoder, new DefaultHttp2FrameReader());
        return new Http2ClientHandler(decoder, encoder, limits, requestHeaders, listener);
    }

    // ---- Lifecycle

    /** Takes ownership of the connection attempt, which is cancelled or closed when the call ends. */
    void setConnectFuture(Future<Channel> attempt) {
        connectFuture = attempt;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) throws Exception {
        context = ctx;
        super.handlerAdded(ctx);
        startStream(ctx); // the channel is already connected
    }

    private void startStream(ChannelHandlerContext ctx) throws Http2Exception {
        Http2Stream connectionStream = connection().connectionStream();
        int window = decoder().flowController().windowSize(connectionStream);
        decoder().flowController().incrementWindowSize(connectionStream, WINDOW_BYTES - window);
        streamId = connection().local().incrementAndGetNextStreamId();
        encoder().writeHeaders(ctx, streamId, requestHeaders, 0, false, ctx.newPromise());
        sendPending();
        flush(ctx);
        long nanos = limits.pingInterval().toNanos();
        pingTimer = ctx.executor().scheduleWithFixedDelay(() -> ping(ctx), nanos, nanos, TimeUnit.NANOSECONDS);
    }

    private void ping(ChannelHandlerContext ctx) {
        if (++pingsSinceLastRead >= StreamClient.KEEPALIVE_INTERVALS) {
            closeWith(KEEPALIVE_TIMEOUT);
            return;
        }
        encoder().writePing(ctx, false, System.nanoTime(), ctx.newPromise());
        flush(ctx);
    }

    void onOpenTimeout() {
        if (!responded) {
            closeWith(OPEN_TIMEOUT);
        }
    }

    /** Closes the call and the connection. Only the first status is reported. */
    void closeWith(Status reason) {
        if (closed) {
            return;
        }
        closed = true;
        deframer.close();
        sendPending();
        if (pingTimer != null) {
            pingTimer.cancel(false);
        }
        if (connectFuture != null) {
            Connector.abort(connectFuture);
        }
        listener.onClosed(reason);
    }

    void onFailure(Throwable cause) {
        Supervisor.reportIfFatal(cause);
        Throwable reason = cause;
        while (reason.getCause() != null && !isDescriptive(reason)) {
            reason = reason.getCause();
        }
        closeWith(Status.UNAVAILABLE
                .withDescription(String.valueOf(reason.getMessage()))
                .withCause(cause));
    }

    /** Returns whether an exception has a useful message of its own, rather than only wrapping its cause. */
    private static boolean isDescriptive(Throwable reason) {
        return !(reason instanceof DecoderException)
                && !(reason instanceof SSLException)
                && reason.getMessage() != null;
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) throws Exception {
        super.channelInactive(ctx);
        closeWith(CONNECTION_CLOSED);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        onFailure(cause);
    }

    @Override
    public void onError(ChannelHandlerContext ctx, boolean outbound, Throwable cause) {
        onFailure(cause);
    }

    // ---- Outbound

    @Override
    public void send(ByteBuf framedMessage) {
        int bytes = framedMessage.readableBytes();
        if (closed) {
            framedMessage.release();
            listener.onSent(bytes);
            return;
        }
        ChannelHandlerContext ctx = context;
        if (ctx == null || streamId == 0) {
            pendingMessages.add(framedMessage);
            return;
        }
        ChannelPromise sent = ctx.newPromise();
        sent.addListener(done -> listener.onSent(bytes));
        encoder().writeData(ctx, streamId, framedMessage, 0, false, sent);
        if (!flushScheduled) {
            flushScheduled = true;
            ctx.executor().execute(() -> {
                flushScheduled = false;
                flush(ctx);
            });
        }
    }

    private void sendPending() {
        for (ByteBuf message = pendingMessages.poll(); message != null; message = pendingMessages.poll()) {
            send(message);
        }
    }

    @Override
    public void close() {
        closeWith(CLOSED_LOCALLY);
    }

    // ---- Inbound

    @Override
    public void setAutoRead(boolean enabled) {
        if (context != null) {
            context.channel().config().setAutoRead(enabled);
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object msg) throws Exception {
        pingsSinceLastRead = 0;
        responded = true;
        super.channelRead(ctx, msg);
    }

    @Override
    public boolean isReady() {
        return !closed;
    }

    @Override
    public boolean checkPrefix(int flag, long bodyBytes) {
        if (flag != 0) {
            closeWith(Status.INTERNAL.withDescription("received an unexpected compressed message"));
        } else if (bodyBytes > limits.maxMessageBytes()) {
            closeWith(Status.RESOURCE_EXHAUSTED.withDescription(
                    "received message larger than max (" + bodyBytes + " vs. " + limits.maxMessageBytes() + ")"));
        }
        return !closed;
    }

    @Override
    public void onMessage(int flag, ByteBuf body) {
        listener.onMessage(body);
    }

    private final class FrameListener extends Http2FrameAdapter {

        @Override
        public void onHeadersRead(
                ChannelHandlerContext ctx,
                int stream,
                Http2Headers headers,
                int streamDependency,
                short weight,
                boolean exclusive,
                int padding,
                boolean endOfStream) {
            if (endOfStream || headers.contains(GrpcHeaders.STATUS) || !"200".contentEquals(headers.status())) {
                closeWith(statusOf(headers));
            }
        }

        @Override
        public int onDataRead(ChannelHandlerContext ctx, int stream, ByteBuf data, int padding, boolean endOfStream) {
            int bytes = data.readableBytes() + padding;
            deframer.deframe(data);
            if (endOfStream) {
                closeWith(CONNECTION_CLOSED);
            }
            return bytes;
        }

        @Override
        public void onPingAckRead(ChannelHandlerContext ctx, long data) {
            listener.onRoundTrip(System.nanoTime() - data);
        }

        @Override
        public void onRstStreamRead(ChannelHandlerContext ctx, int stream, long errorCode) {
            closeWith(CONNECTION_CLOSED);
        }

        @Override
        public void onGoAwayRead(ChannelHandlerContext ctx, int lastStream, long errorCode, ByteBuf reason) {
            String detail = reason.isReadable() ? ": " + reason.toString(StandardCharsets.US_ASCII) : "";
            closeWith(Status.UNAVAILABLE.withDescription("received GOAWAY" + detail));
        }
    }

    private static Status statusOf(Http2Headers headers) {
        CharSequence code = headers.get(GrpcHeaders.STATUS);
        if (code == null) {
            return Status.UNAVAILABLE.withDescription("unexpected HTTP status " + headers.status());
        }
        Status status = Status.fromCodeValue(Integer.parseInt(code.toString()));
        CharSequence text = headers.get(GrpcHeaders.MESSAGE);
        // URLDecoder would turn a plus sign into a space.
        return text == null
                ? status
                : status.withDescription(
                        URLDecoder.decode(text.toString().replace("+", "%2B"), StandardCharsets.UTF_8));
    }
}
