/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.EmptyHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.websocketx.CloseWebSocketFrame;
import io.netty.handler.codec.http.websocketx.ContinuationWebSocketFrame;
import io.netty.handler.codec.http.websocketx.PingWebSocketFrame;
import io.netty.handler.codec.http.websocketx.PongWebSocketFrame;
import io.netty.handler.codec.http.websocketx.TextWebSocketFrame;
import io.netty.handler.codec.http.websocketx.WebSocketCloseStatus;
import io.netty.handler.codec.http.websocketx.WebSocketDecoderConfig;
import io.netty.handler.codec.http.websocketx.WebSocketFrame;
import io.netty.handler.codec.http.websocketx.WebSocketServerHandshaker;
import io.netty.handler.codec.http.websocketx.WebSocketServerHandshaker13;
import io.netty.handler.codec.http.websocketx.WebSocketVersion;
import java.util.Map;
import java.util.function.Function;

/** A call over a WebSocket, the last one of its connection. Owned by the connection's loop. */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class WebSocketCall extends SoleCall {

    /** A frame may be that much longer than a message: in text, bytes grow by a third. */
    static final int TEXT_FACTOR = 2;

    /** A message has begun that ends with the next line break. */
    private boolean inMessage;

    private WebSocketCall(Http1Connection connection, ChannelHandlerContext ctx, Function<HttpCall, Listener> handler) {
        super(connection, ctx, handler);
    }

    static boolean isWantedBy(HttpRequest request) {
        HttpHeaders headers = request.headers();
        return request.method().equals(HttpMethod.GET)
                && headers.containsValue(HttpHeaderNames.CONNECTION, HttpHeaderValues.UPGRADE, true)
                && headers.containsValue(HttpHeaderNames.UPGRADE, HttpHeaderValues.WEBSOCKET, true)
                && headers.contains(HttpHeaderNames.SEC_WEBSOCKET_KEY)
                && WebSocketVersion.V13.toHttpHeaderValue().contentEquals(version(headers));
    }

    private static String version(HttpHeaders headers) {
        return headers.get(HttpHeaderNames.SEC_WEBSOCKET_VERSION, "");
    }

    /** Agrees to a request that {@linkplain #isWantedBy wants} this and has come as a whole. */
    static WebSocketCall open(
            Http1Connection connection,
            ChannelHandlerContext ctx,
            HttpRequest request,
            HttpHeaders answerHeaders,
            Function<HttpCall, Listener> handler) {
        var frames = WebSocketDecoderConfig.newBuilder()
                .maxFramePayloadLength(
                        TEXT_FACTOR * connection.config().limits().maxMessageBytes())
                .build();
        var whole = new DefaultFullHttpRequest(
                request.protocolVersion(),
                request.method(),
                request.uri(),
                Unpooled.EMPTY_BUFFER,
                request.headers(),
                EmptyHttpHeaders.INSTANCE);
        connection.onUpgrade();
        new WebSocketServerHandshaker13(request.uri(), WebSocketServerHandshaker.SUB_PROTOCOL_WILDCARD, frames)
                .handshake(ctx.channel(), whole, answerHeaders, ctx.newPromise());
        return new WebSocketCall(connection, ctx, handler);
    }

    /** The client has sent a frame, borrowed. */
    void onFrame(WebSocketFrame frame) {
        switch (frame) {
            case CloseWebSocketFrame _ -> {
                onClosed();
                close(WebSocketCloseStatus.NORMAL_CLOSURE);
            }
            case PingWebSocketFrame ping -> {
                if (isWritable()) { // who pings and does not read is not answered
                    write(
                            new PongWebSocketFrame(ping.content().retain()),
                            ping.content().readableBytes());
                }
                read();
            }
            case PongWebSocketFrame _ -> read();
            default -> {
                if (!isOver()) {
                    listener().onBody(frame.content());
                }
            }
        }
    }

    @Override
    public void begin(int status, String contentType, Map<String, String> headers) {
        // The answer to the request that asked for a WebSocket was the beginning.
    }

    @Override
    public void send(ByteBuf piece) {
        try {
            while (piece.isReadable() && !isOver()) {
                int length = piece.bytesBefore((byte) '\n');
                boolean ends = length >= 0;
                frame(piece.readRetainedSlice(ends ? length : piece.readableBytes()), ends);
                piece.skipBytes(ends ? 1 : 0);
            }
        } finally {
            piece.release();
        }
    }

    private void frame(ByteBuf text, boolean ends) {
        int bytes = text.readableBytes();
        write(inMessage ? new ContinuationWebSocketFrame(ends, 0, text) : new TextWebSocketFrame(ends, 0, text), bytes);
        inMessage = !ends;
    }

    @Override
    public void end() {
        if (!isOver()) {
            if (inMessage) {
                frame(Unpooled.EMPTY_BUFFER, true);
            }
            over();
            close(WebSocketCloseStatus.NORMAL_CLOSURE);
        }
    }

    @Override
    public void abort() {
        if (!isOver()) {
            over();
            close(WebSocketCloseStatus.INTERNAL_SERVER_ERROR);
        }
    }

    private void close(WebSocketCloseStatus status) {
        write(new CloseWebSocketFrame(status), 0).addListener(written -> ctx().close());
    }
}
