/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http1;

import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.transport.Connection;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFutureListener;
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

/**
 * A call over a WebSocket, which closes its connection when it ends. Each line of the response is sent as one text
 * message. Not thread-safe; confined to the event loop.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class WebSocketCall extends AbstractHttp1Call {
    /** How much larger a message may be as JSON than as protobuf; base64 alone adds a third. */
    static final int TEXT_EXPANSION = 2;

    /** Whether the last frame left a message incomplete. */
    private boolean inMessage;

    WebSocketCall(Connection connection, Http1Reader reader, long callBytes, Function<HttpCall, Listener> handler) {
        super(connection, reader, callBytes, handler);
    }

    static boolean isUpgrade(HttpRequest request) {
        HttpHeaders headers = request.headers();
        return request.method().equals(HttpMethod.GET)
                && headers.containsValue(HttpHeaderNames.CONNECTION, HttpHeaderValues.UPGRADE, true)
                && headers.containsValue(HttpHeaderNames.UPGRADE, HttpHeaderValues.WEBSOCKET, true)
                && headers.contains(HttpHeaderNames.SEC_WEBSOCKET_KEY)
                && WebSocketVersion.V13.toHttpHeaderValue().equals(headers.get(HttpHeaderNames.SEC_WEBSOCKET_VERSION));
    }

    /** Accepts an {@linkplain #isUpgrade upgrade request} that has been read completely. */
    static void handshake(Connection connection, HttpRequest request, HttpHeaders responseHeaders) {
        var decoderConfig = WebSocketDecoderConfig.newBuilder()
                .maxFramePayloadLength(
                        TEXT_EXPANSION * connection.config().limits().maxMessageBytes())
                .build();
        var fullRequest = new DefaultFullHttpRequest(
                request.protocolVersion(),
                request.method(),
                request.uri(),
                Unpooled.EMPTY_BUFFER,
                request.headers(),
                EmptyHttpHeaders.INSTANCE);
        new WebSocketServerHandshaker13(request.uri(), WebSocketServerHandshaker.SUB_PROTOCOL_WILDCARD, decoderConfig)
                .handshake(
                        connection.channel(),
                        fullRequest,
                        responseHeaders,
                        connection.channel().newPromise());
    }

    void onFrame(WebSocketFrame frame) {
        switch (frame) {
            case CloseWebSocketFrame _ -> {
                onClosed();
                writeClose(WebSocketCloseStatus.NORMAL_CLOSURE);
            }
            case PingWebSocketFrame ping -> {
                if (isWritable()) { // pongs must not pile up for a client that does not read
                    write(
                            connection().channel(),
                            new PongWebSocketFrame(ping.content().retain()),
                            ping.content().readableBytes());
                }
                read();
            }
            case PongWebSocketFrame _ -> read();
            default -> {
                if (isOpen()) {
                    listener.onBody(frame.content());
                }
            }
        }
    }

    @Override
    public String transportName() {
        return "websocket";
    }

    @Override
    public void sendHeaders(int status, String contentType, Map<String, String> headers) {
        // The handshake has already sent the response headers.
    }

    @Override
    public void send(ByteBuf content) {
        try {
            while (content.isReadable() && isOpen()) {
                int length = content.bytesBefore((byte) '\n');
                boolean complete = length >= 0;
                writeText(content.readRetainedSlice(complete ? length : content.readableBytes()), complete);
                content.skipBytes(complete ? 1 : 0);
            }
        } finally {
            content.release();
        }
    }

    private void writeText(ByteBuf text, boolean last) {
        var frame = inMessage ? new ContinuationWebSocketFrame(last, 0, text) : new TextWebSocketFrame(last, 0, text);
        write(connection().channel(), frame, text.readableBytes());
        inMessage = !last;
    }

    @Override
    public void end() {
        if (tryClose()) {
            if (inMessage) {
                writeText(Unpooled.EMPTY_BUFFER, true);
            }
            writeClose(WebSocketCloseStatus.NORMAL_CLOSURE);
        }
    }

    @Override
    public void abort() {
        if (tryClose()) {
            writeClose(WebSocketCloseStatus.INTERNAL_SERVER_ERROR);
        }
    }

    private void writeClose(WebSocketCloseStatus status) {
        write(connection().channel(), new CloseWebSocketFrame(status), 0).addListener(ChannelFutureListener.CLOSE);
    }
}
