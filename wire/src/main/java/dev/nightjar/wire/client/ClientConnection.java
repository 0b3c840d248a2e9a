/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.client;

import dev.nightjar.wire.MessageAssembler;
import dev.nightjar.wire.grpc.GrpcHeaders;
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
 * An HTTP/2 connection to a server and the one call that it is there for; all its state is owned by its event loop.
 * Whatever ends one of them ends the other.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write or close ends the connection, which is told elsewhere
final class ClientConnection extends Http2ConnectionHandler implements ClientStream, MessageAssembler.Sink {

    private static final Status GONE = Status.UNAVAILABLE.withDescription("the connection was closed");
    private static final Status SILENT = Status.UNAVAILABLE.withDescription("the server gives no sign of life");
    private static final Status LATE = Status.UNAVAILABLE.withDescription("the server has not accepted in time");
    private static final Status CLOSED_HERE = Status.UNAVAILABLE.withDescription("closed locally");

    private static final long PING = 0x7468_6572_653f_3f3fL;

    /** Limits the bytes per round trip. It costs no memory, because messages are delivered as they arrive. */
    private static final int WINDOW_BYTES = 16 << 20;

    private final StreamClient.Limits limits;
    private final Http2Headers request;
    private final Listener listener;
    private final MessageAssembler messages = new MessageAssembler(ByteBufAllocator.DEFAULT, this);

    /** What was sent before there was a connection. */
    private final Queue<ByteBuf> early = new ArrayDeque<>();

    private @Nullable Future<Channel> connecting;
    private @Nullable ChannelHandlerContext context;
    private @Nullable Future<?> pings;
    private int streamId;
    private boolean accepted;
    private boolean heard;
    private long pingNanos;
    private boolean flushQueued;
    private boolean over;

    private ClientConnection(
            Http2ConnectionDecoder decoder,
            Http2ConnectionEncoder encoder,
            StreamClient.Limits limits,
            Http2Headers request,
            Listener listener) {
        super(
                decoder,
                encoder,
                new Http2Settings().initialWindowSize(WINDOW_BYTES).pushEnabled(false),
                true);
        this.limits = limits;
        this.request = request;
        this.listener = listener;
        decoder.frameListener(new Frames());
    }

    static ClientConnection create(StreamClient.Limits limits, Http2Headers request, Listener listener) {
        var connection = new DefaultHttp2Connection(false);
        var encoder = new DefaultHttp2ConnectionEncoder(connection, new DefaultHttp2FrameWriter());
        var decoder = new DefaultHttp2ConnectionDecoder(connection, encoder, new DefaultHttp2FrameReader());
        return new ClientConnection(decoder, encoder, limits, request, listener);
    }

    // ---- life ----

    /** Adopts the connection attempt, which is cancelled or closed when the call ends. */
    void uses(Future<Channel> attempt) {
        connecting = attempt;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) throws Exception {
        context = ctx;
        super.handlerAdded(ctx);
        begin(ctx); // the channel is connected already
    }

    private void begin(ChannelHandlerContext ctx) throws Http2Exception {
        Http2Stream whole = connection().connectionStream();
        int window = decoder().flowController().windowSize(whole);
        decoder().flowController().incrementWindowSize(whole, WINDOW_BYTES - window);
        streamId = connection().local().incrementAndGetNextStreamId();
        encoder().writeHeaders(ctx, streamId, request, 0, false, ctx.newPromise());
        sendEarly();
        flush(ctx);
        heard = true;
        long nanos = limits.pingInterval().toNanos();
        pings = ctx.executor().scheduleAtFixedRate(() -> ping(ctx), nanos, nanos, TimeUnit.NANOSECONDS);
    }

    private void ping(ChannelHandlerContext ctx) {
        if (!heard) {
            end(SILENT);
            return;
        }
        heard = false;
        pingNanos = System.nanoTime();
        encoder().writePing(ctx, false, PING, ctx.newPromise());
        flush(ctx);
    }

    void openingIsOver() {
        if (!accepted) {
            end(LATE);
        }
    }

    /** Ends everything, for the first reason that is told. */
    void end(Status reason) {
        if (over) {
            return;
        }
        over = true;
        messages.close();
        sendEarly();
        if (pings != null) {
            pings.cancel(false);
        }
        if (connecting != null) {
            Connector.abort(connecting);
        }
        listener.onClosed(reason);
    }

    void broke(Throwable cause) {
        Throwable reason = cause;
        while (reason.getCause() != null && !isTelling(reason)) {
            reason = reason.getCause();
        }
        end(Status.UNAVAILABLE
                .withDescription(String.valueOf(reason.getMessage()))
                .withCause(cause));
    }

    /** Whether an exception says more than that there is another one behind it. */
    private static boolean isTelling(Throwable reason) {
        return !(reason instanceof DecoderException)
                && !(reason instanceof SSLException)
                && reason.getMessage() != null;
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) throws Exception {
        super.channelInactive(ctx);
        end(GONE);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        broke(cause);
    }

    @Override
    public void onError(ChannelHandlerContext ctx, boolean outbound, Throwable cause) {
        broke(cause);
    }

    // ---- what is sent ----

    @Override
    public void send(ByteBuf framedMessage) {
        int bytes = framedMessage.readableBytes();
        if (over) {
            framedMessage.release();
            listener.onSent(bytes);
            return;
        }
        ChannelHandlerContext ctx = context;
        if (ctx == null || streamId == 0) {
            early.add(framedMessage);
            return;
        }
        ChannelPromise sent = ctx.newPromise();
        sent.addListener(done -> listener.onSent(bytes));
        encoder().writeData(ctx, streamId, framedMessage, 0, false, sent);
        if (!flushQueued) {
            flushQueued = true;
            ctx.executor().execute(() -> {
                flushQueued = false;
                flush(ctx);
            });
        }
    }

    private void sendEarly() {
        for (ByteBuf message = early.poll(); message != null; message = early.poll()) {
            send(message);
        }
    }

    @Override
    public void close() {
        end(CLOSED_HERE);
    }

    // ---- what comes ----

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object msg) throws Exception {
        heard = true;
        super.channelRead(ctx, msg);
    }

    @Override
    public boolean wantsMessage() {
        return !over;
    }

    @Override
    public boolean admit(int flag, long bodyBytes) {
        if (flag != 0) {
            end(Status.INTERNAL.withDescription("a compressed message, which was not asked for"));
        } else if (bodyBytes > limits.maxMessageBytes()) {
            end(Status.RESOURCE_EXHAUSTED.withDescription(
                    "a message of " + bodyBytes + " bytes where " + limits.maxMessageBytes() + " are taken"));
        }
        return !over;
    }

    @Override
    public void onBody(int flag, ByteBuf body) {
        listener.onMessage(body);
    }

    private final class Frames extends Http2FrameAdapter {

        @Override
        public void onHeadersRead(
                ChannelHandlerContext ctx, int stream, Http2Headers headers, int padding, boolean endOfStream) {
            if (endOfStream || headers.contains(GrpcHeaders.STATUS) || !"200".contentEquals(headers.status())) {
                end(statusOf(headers));
            } else {
                accepted = true;
            }
        }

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
            onHeadersRead(ctx, stream, headers, padding, endOfStream);
        }

        @Override
        public int onDataRead(ChannelHandlerContext ctx, int stream, ByteBuf data, int padding, boolean endOfStream) {
            int bytes = data.readableBytes() + padding;
            messages.accept(data);
            if (endOfStream) {
                end(GONE);
            }
            return bytes;
        }

        @Override
        public void onPingAckRead(ChannelHandlerContext ctx, long data) {
            if (data == PING) {
                listener.onRoundTrip(System.nanoTime() - pingNanos);
            }
        }

        @Override
        public void onRstStreamRead(ChannelHandlerContext ctx, int stream, long errorCode) {
            end(GONE);
        }

        @Override
        public void onGoAwayRead(ChannelHandlerContext ctx, int lastStream, long errorCode, ByteBuf reason) {
            String why = reason.isReadable() ? ": " + reason.toString(StandardCharsets.US_ASCII) : "";
            end(Status.UNAVAILABLE.withDescription("the server goes away" + why));
        }
    }

    private static Status statusOf(Http2Headers headers) {
        CharSequence code = headers.get(GrpcHeaders.STATUS);
        if (code == null) {
            return Status.UNAVAILABLE.withDescription("the server answers with HTTP status " + headers.status());
        }
        Status status = Status.fromCodeValue(Integer.parseInt(code.toString()));
        CharSequence text = headers.get(GrpcHeaders.MESSAGE);
        // Unlike in a form, a plus sign stands for itself.
        return text == null
                ? status
                : status.withDescription(
                        URLDecoder.decode(text.toString().replace("+", "%2B"), StandardCharsets.UTF_8));
    }
}
