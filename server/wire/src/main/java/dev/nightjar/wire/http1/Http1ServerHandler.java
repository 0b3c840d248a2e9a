/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http1;

import dev.nightjar.base.Supervisor;
import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.UpgradeHandler;
import dev.nightjar.wire.memory.ConnectionAccount;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.transport.AbstractHttpExchange;
import dev.nightjar.wire.transport.Connection;
import dev.nightjar.wire.transport.TlsRecordDecoder;
import io.grpc.Status;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.ChannelInputShutdownEvent;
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
import io.netty.handler.flow.FlowControlHandler;
import io.netty.handler.ssl.SslCloseCompletionEvent;
import io.netty.util.AsciiString;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The server side of an HTTP/1.1 connection. Not thread-safe; confined to the event loop.
 *
 * <p>Requests are served one at a time: the next starts when the previous response has been written, so pipelined
 * requests wait in order under TCP backpressure. Input is read only on demand, except that one read stays outstanding
 * while a response is produced, in order to detect a disconnect.
 *
 * <p>A client may half-close the connection after its requests. They are still served, unless they could wait forever;
 * see {@link HttpCall.Listener#isBounded}.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
public final class Http1ServerHandler extends SimpleChannelInboundHandler<Object> {
    // Netty's names are in lower case, but shell scripts search responses for the spelling that etcd uses.
    static final AsciiString CONNECTION = AsciiString.cached("Connection");
    static final AsciiString CONTENT_LENGTH = AsciiString.cached("Content-Length");
    static final AsciiString CONTENT_TYPE = AsciiString.cached("Content-Type");
    static final AsciiString TRANSFER_ENCODING = AsciiString.cached("Transfer-Encoding");

    private static final Logger LOG = LoggerFactory.getLogger(Http1ServerHandler.class);

    private static final int MAX_REQUEST_LINE_BYTES = 8 * 1024;

    /** More than one read can contain; nothing further is read while requests are queued. */
    private static final int MAX_PIPELINED_REQUESTS = 8 * 1024;

    /** The connection's own charge covers the decoder's buffer for a call of this size. */
    private static final int USUAL_CALL_BYTES = 6 << 10;

    /** The characters of a host and port (RFC 3986, section 3.2). */
    private static final Pattern HOST = Pattern.compile("[\\w.~%!$&'()*+,;=:\\[\\]-]*");

    private final Connection connection;
    private final Channel channel;
    private final Http1InputMeter meter;
    private final Http1Reader reader;
    private final @Nullable TlsRecordDecoder tlsRecords;
    private @Nullable Http1Exchange current;

    /** Whether the client has half-closed or closed the connection; its last messages may still be queued. */
    private boolean inputShutdown;

    /** An upgrade request, which is served once it has been read completely. */
    private @Nullable HttpRequest pendingUpgrade;

    /** A request that arrived before the current response was complete. */
    private @Nullable HttpRequest pipelined;

    /**
     * The size of the largest call so far. It stays charged, because the decoder keeps the buffer that it has grown for
     * the longest header.
     */
    private long largestCallBytes = USUAL_CALL_BYTES;

    private long currentCallBytes;

    private Http1ServerHandler(Connection connection) {
        this.connection = connection;
        channel = connection.channel();
        meter = new Http1InputMeter(connection.account(), this::rejectInput);
        reader = new Http1Reader(connection);
        tlsRecords = channel.pipeline().get(TlsRecordDecoder.class);
    }

    /** Adds the HTTP/1.1 codec and this handler to the end of a connection's pipeline. */
    public static void install(Connection connection) {
        var decoderConfig = new HttpDecoderConfig()
                .setStrictLineParsing(false) // permits a bare LF in the head, but not in chunk framing
                .setHeadersFactory(new RequestHeadersFactory())
                .setMaxInitialLineLength(MAX_REQUEST_LINE_BYTES)
                .setMaxHeaderSize(connection.config().limits().maxHeaderListBytes());
        var handler = new Http1ServerHandler(connection);
        connection
                .channel()
                .pipeline()
                .addLast(handler.meter)
                .addLast(new HttpServerCodec(decoderConfig, MAX_PIPELINED_REQUESTS))
                .addLast(handler.meter.messageQueue())
                .addLast(handler);
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        channel.config().setAutoRead(false).setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
        if (tlsRecords != null) {
            tlsRecords.delayCloseWhile(this::isResponsePending);
        }
        reader.readWithTimeout();
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        reader.stopWaiting();
        Http1Exchange exchange = current;
        if (exchange != null) {
            current = null;
            exchange.onClosed();
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        reader.onReadComplete();
    }

    @Override
    protected void channelRead0(ChannelHandlerContext ctx, Object message) {
        reader.onMessage();
        meter.onDequeued(message);
        switch (message) {
            case HttpRequest request -> onRequest(request);
            case HttpContent content -> onContent(content);
            case WebSocketFrame frame when current != null -> current.onFrame(frame);
            case ChannelInputShutdownEvent _ when current != null -> current.onEndOfInput();
            default -> channel.close(); // the end of input, or bytes sent before a WebSocket handshake was complete
        }
        checkHalfClose();
    }

    private void checkHalfClose() {
        if (inputShutdown && current != null) {
            current.cancelIfOpenEnded();
        }
        if (tlsRecords != null) {
            tlsRecords.recheck();
        }
    }

    /** Returns whether the input so far may lead to a response that a half-close must not cut off. */
    private boolean isResponsePending() {
        if (current != null && current.isRequestComplete()) {
            return !current.isOpenEnded();
        }
        return meter.hasQueuedMessages();
    }

    private void onRequest(HttpRequest request) {
        long callBytes = callBytes(request);
        if (!connection.account().tryOpenCall(callBytes + Math.max(0, callBytes - largestCallBytes))) {
            evict(ResourcePool.TOO_MANY_CALLS);
            return;
        }
        largestCallBytes = Math.max(largestCallBytes, callBytes);
        if (current == null) {
            start(request);
        } else {
            pipelined = request;
            reader.setSuspended(true);
        }
    }

    static long callBytes(HttpRequest request) {
        return ConnectionAccount.CALL_BYTES + Http1InputMeter.headBytes(request);
    }

    private void start(HttpRequest request) {
        reader.stopWaiting();
        if (!hasSupportedEncoding(request)) {
            rejectMalformed(HttpResponseStatus.NOT_IMPLEMENTED);
        } else if (request.decoderResult().isFailure()) {
            rejectMalformed(statusFor(request.decoderResult().cause()));
        } else if (request.protocolVersion().majorVersion() != 1) {
            rejectMalformed(HttpResponseStatus.HTTP_VERSION_NOT_SUPPORTED);
        } else if (!hasValidHost(request)) {
            rejectMalformed(HttpResponseStatus.BAD_REQUEST);
        } else if (WebSocketCall.isUpgrade(request) || upgradeHandler(request) != null) {
            pendingUpgrade = request;
            reader.readWithTimeout();
        } else {
            serve(request);
        }
    }

    private void onContent(HttpContent content) {
        boolean last = content instanceof LastHttpContent;
        HttpRequest upgrade = pendingUpgrade;
        if (upgrade != null && last) {
            pendingUpgrade = null;
            reader.stopWaiting();
            UpgradeHandler handler = upgradeHandler(upgrade);
            if (handler != null) {
                switchProtocols(upgrade, handler);
                return;
            }
            serve(upgrade);
        }
        if (current == null) {
            channel.close();
        } else if (content.decoderResult().isFailure()) {
            boolean tooLong = content.decoderResult().cause() instanceof TooLongFrameException;
            current.onInputFailed(Status.INVALID_ARGUMENT.withDescription(
                    tooLong ? "header line too long" : "invalid byte in chunk length"));
        } else {
            current.onContent(content.content(), last);
        }
    }

    private @Nullable UpgradeHandler upgradeHandler(HttpRequest request) {
        return connection.config().upgrades().get(request.headers().get(HttpHeaderNames.UPGRADE, ""));
    }

    private void switchProtocols(HttpRequest request, UpgradeHandler handler) {
        connection.account().addCall(-callBytes(request));
        switch (handler.onUpgrade(request, connection.remoteAddress())) {
            case UpgradeHandler.Reject(int status, String reason, Map<String, String> headers) ->
                respondAndClose(
                        channel,
                        HttpResponseStatus.valueOf(status),
                        AbstractHttpExchange.PLAIN_TEXT,
                        reason.getBytes(StandardCharsets.UTF_8),
                        headers);
            case UpgradeHandler.Accept target -> {
                if (tlsRecords != null) {
                    tlsRecords.delayCloseWhile(() -> false);
                }
                removeDecoders();
                channel.pipeline().remove(meter);
                ProtocolSwitch.start(connection, request.headers().get(HttpHeaderNames.UPGRADE), target);
            }
        }
    }

    private void serve(HttpRequest request) {
        var exchange = new Http1Exchange(connection, reader, request, meter::onUpgrade, this::advance);
        if (!exchange.tryParseTarget(request.uri())) {
            rejectMalformed(HttpResponseStatus.BAD_REQUEST);
            return;
        }
        if (HttpUtil.is100ContinueExpected(request)) {
            channel.writeAndFlush(new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE));
        }
        current = exchange;
        currentCallBytes = callBytes(request);
        exchange.invokeHandler();
        if (!exchange.isStreaming()) {
            reader.readLater(); // to discard the body
        }
    }

    /** Moves on to the next request if the current exchange is complete. */
    private void advance() {
        Http1Exchange exchange = current;
        if (exchange == null || !exchange.isComplete()) {
            return;
        }
        current = null;
        connection.account().addCall(-currentCallBytes);
        HttpRequest next = pipelined;
        if (!exchange.isKeepAlive()) {
            channel.close();
        } else if (next != null) {
            pipelined = null;
            reader.setSuspended(false);
            start(next);
        } else {
            reader.readNextRequest();
        }
        checkHalfClose();
    }

    /** Requires one Host header, which HTTP/1.0 may omit. With several, a proxy might have used a different one. */
    private static boolean hasValidHost(HttpRequest request) {
        List<String> hosts = request.headers().getAll(HttpHeaderNames.HOST);
        return hosts.isEmpty()
                ? request.protocolVersion().minorVersion() == 0
                : hosts.size() == 1 && HOST.matcher(hosts.getFirst()).matches();
    }

    private static boolean hasSupportedEncoding(HttpRequest request) {
        return request.headers().getAll(HttpHeaderNames.TRANSFER_ENCODING).stream()
                .allMatch(HttpHeaderValues.CHUNKED::contentEqualsIgnoreCase);
    }

    private static HttpResponseStatus statusFor(Throwable decoderFailure) {
        return switch (decoderFailure) {
            case TooLongHttpHeaderException _ -> HttpResponseStatus.REQUEST_HEADER_FIELDS_TOO_LARGE;
            case TooLongHttpLineException _ -> HttpResponseStatus.REQUEST_URI_TOO_LONG;
            default -> HttpResponseStatus.BAD_REQUEST;
        };
    }

    /** Responds with an error and closes, because the start of the next request is unknown. */
    private void rejectMalformed(HttpResponseStatus status) {
        respondAndClose(
                channel, status, AbstractHttpExchange.PLAIN_TEXT, AbstractHttpExchange.errorBody(status), Map.of());
    }

    /** Responds with a {@link ResourcePool} error in the format of the JSON gateway, and closes. */
    static void rejectOverBudget(Channel channel, Status status) {
        String json = "{\"code\":" + status.getCode().value() + ",\"message\":\"" + status.getDescription() + "\"}";
        respondAndClose(
                channel,
                HttpResponseStatus.TOO_MANY_REQUESTS,
                "application/json",
                json.getBytes(StandardCharsets.US_ASCII),
                Map.of());
    }

    private static void respondAndClose(
            Channel channel, HttpResponseStatus status, String contentType, byte[] body, Map<String, String> headers) {
        var response = new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, status, Unpooled.wrappedBuffer(body));
        response.headers()
                .set(CONTENT_TYPE, contentType)
                .setInt(CONTENT_LENGTH, body.length)
                .set(CONNECTION, HttpHeaderValues.CLOSE);
        headers.forEach(response.headers()::set);
        channel.writeAndFlush(response).addListener(ChannelFutureListener.CLOSE);
    }

    /**
     * Evicts the connection and drops its decoded input, which is not charged. Netty itself would remove the handlers
     * that hold the input only after it has read from all other connections, whose input may be rejected too.
     */
    private void rejectInput() {
        evict(ResourcePool.TOO_MANY_BYTES);
        removeDecoders();
    }

    /** Removes this handler and the codec, and drops the input that they hold. */
    private void removeDecoders() {
        ChannelPipeline pipeline = channel.pipeline();
        // Remove the last handler first, because a removed handler passes its buffered input to the next one.
        for (Class<? extends ChannelHandler> type :
                List.of(Http1ServerHandler.class, FlowControlHandler.class, HttpServerCodec.class)) {
            if (pipeline.get(type) != null) {
                pipeline.remove(type);
            }
        }
    }

    /** Closes the connection to free its memory, without waiting for the client to read the error. */
    private void evict(Status status) {
        if (current == null) {
            rejectOverBudget(channel, status);
        } else {
            current.onInputFailed(status);
        }
        channel.close();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
        if (event == Connection.Event.EVICT) {
            if (current != null) {
                current.onInputFailed(ResourcePool.TOO_MANY_CALLS);
            }
        } else if (event instanceof ChannelInputShutdownEvent) {
            inputShutdown = true;
            checkHalfClose();
        } else if (tlsRecords != null && event instanceof SslCloseCompletionEvent) {
            channel.close(); // the TLS engine accepts no more output
        } else if (event != Connection.Event.DRAIN) {
            super.userEventTriggered(ctx, event);
        } else if (current != null) {
            current.disableKeepAlive();
        } else {
            channel.close();
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        Supervisor.reportIfFatal(cause);
        LOG.debug("I/O error on connection {}", channel, cause);
        channel.close();
    }
}
