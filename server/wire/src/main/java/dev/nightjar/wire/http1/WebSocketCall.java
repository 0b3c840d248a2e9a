/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http1;

import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.transport.Connection;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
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
import io.netty.handler.codec.http.websocketx.WebSocketCloseStatus;
import io.netty.handler.codec.http.websocketx.WebSocketDecoderConfig;
import io.netty.handler.codec.http.websocketx.WebSocketFrame;
import io.netty.handler.codec.http.websocketx.WebSocketFrameEncoder;
import io.netty.handler.codec.http.websocketx.WebSocketServerHandshaker;
import io.netty.handler.codec.http.websocketx.WebSocketServerHandshaker13;
import io.netty.handler.codec.http.websocketx.WebSocketVersion;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A call over a WebSocket, which closes its connection when it ends. Each line of the response is sent as one text
 * message. Not thread-safe; confined to the event loop.
 *
 * <p>Clients such as Vitastor take each frame for a message, so a line of known size is a single frame. Netty's encoder
 * needs the whole payload at once. This class therefore writes the frame headers itself, and streams the payload.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class WebSocketCall extends AbstractHttp1Call {
    /** How much larger a message may be as JSON than as protobuf; base64 alone adds a third. */
    static final int TEXT_EXPANSION = 2;

    private static final int FINAL = 0x80;
    private static final int CONTINUATION = 0x0;
    private static final int TEXT = 0x1;
    private static final int PONG = 0xA;
    private static final int MAX_FRAME_HEADER_BYTES = 10;

    /** Whether the last frame left a message of unknown size incomplete. */
    private boolean inMessage;

    /** The bytes still to be sent of the line in the current frame, with its line break; 0 between frames. */
    private long remainingLineBytes;

    /** The payload of the latest ping that arrived during the current frame, which a pong cannot interrupt. */
    private byte @Nullable [] pendingPong;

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
        long maxFrameBytes =
                (long) TEXT_EXPANSION * connection.config().limits().maxMessageBytes();
        var decoderConfig = WebSocketDecoderConfig.newBuilder()
                .maxFramePayloadLength(Math.clamp(maxFrameBytes, 0, Integer.MAX_VALUE))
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
                if (remainingLineBytes > 0) {
                    pendingPong = ByteBufUtil.getBytes(ping.content());
                } else if (isWritable()) { // pongs must not pile up for a client that does not read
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
    public boolean needsLineSizes() {
        return true;
    }

    @Override
    public void send(ByteBuf content) {
        sendLines(content, 0);
    }

    @Override
    public void sendLines(ByteBuf lines, long missingBytes) {
        if (!isOpen() || !lines.isReadable()) {
            lines.release();
            return;
        }
        ByteBuf frames = buffer(lines.readableBytes() + MAX_FRAME_HEADER_BYTES);
        try {
            while (lines.isReadable()) {
                encodeLine(lines, missingBytes, frames);
            }
        } catch (RuntimeException | Error e) {
            frames.release();
            connection().channel().close(); // nothing can follow an incomplete frame
            throw e;
        } finally {
            lines.release();
        }
        // Bypasses the HTTP codec, which stays in the pipeline until the handshake has been written.
        write(connection().channel().pipeline().context(WebSocketFrameEncoder.class), frames, frames.readableBytes());
    }

    /** Encodes the next line, or as much of it as is present. */
    private void encodeLine(ByteBuf lines, long missingBytes, ByteBuf out) {
        int lineBreak = lines.bytesBefore((byte) '\n');
        boolean complete = lineBreak >= 0;
        int present = complete ? lineBreak : lines.readableBytes();
        long lineBytes = present + (complete ? 1 : missingBytes);
        if (remainingLineBytes == 0) {
            boolean last = complete || missingBytes > 0;
            writeHeader(out, (last ? FINAL : 0) | (inMessage ? CONTINUATION : TEXT), last ? lineBytes - 1 : present);
            inMessage = !last;
        } else if (remainingLineBytes != lineBytes) {
            throw new IllegalStateException("the line length does not match the declared frame size");
        }
        out.writeBytes(lines, present);
        lines.skipBytes(complete ? 1 : 0);
        remainingLineBytes = complete ? 0 : missingBytes;
        if (complete && pendingPong != null) {
            writeHeader(out, FINAL | PONG, pendingPong.length);
            out.writeBytes(pendingPong);
            pendingPong = null;
        }
    }

    /** See RFC 6455, section 5.2. */
    private static void writeHeader(ByteBuf out, int type, long payloadBytes) {
        out.writeByte(type);
        if (payloadBytes < 126) {
            out.writeByte((int) payloadBytes);
        } else if (payloadBytes < 65_536) {
            out.writeByte(126).writeShort((int) payloadBytes);
        } else {
            out.writeByte(127).writeLong(payloadBytes);
        }
    }

    @Override
    public void end() {
        if (tryClose()) {
            if (inMessage) {
                write(connection().channel(), new ContinuationWebSocketFrame(true, 0, Unpooled.EMPTY_BUFFER), 0);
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
        if (remainingLineBytes > 0) {
            connection().channel().close(); // the client would take a close frame for payload
        } else {
            write(connection().channel(), new CloseWebSocketFrame(status), 0).addListener(ChannelFutureListener.CLOSE);
        }
    }
}
