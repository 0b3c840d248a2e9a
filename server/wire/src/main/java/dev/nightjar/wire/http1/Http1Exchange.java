/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http1;

import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.memory.BufferReservation;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.transport.AbstractHttpExchange;
import dev.nightjar.wire.transport.Connection;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.websocketx.WebSocketFrame;
import io.netty.util.concurrent.Future;
import java.util.Date;
import java.util.Locale;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** An HTTP/1.1 request and its response. Confined to the event loop, except for {@link #respond}. */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class Http1Exchange extends AbstractHttpExchange {
    private static final Status UNEXPECTED_EOF = Status.INVALID_ARGUMENT.withDescription("unexpected EOF");
    private static final Status HALF_CLOSED = Status.CANCELLED.withDescription("context canceled");

    private final Channel channel;
    private final Http1Reader reader;
    private final HttpRequest request;
    private final Runnable onUpgrade;
    private final Runnable onProgress;
    private final HttpHeaders responseHeaders = new DefaultHttpHeaders();
    private @Nullable AbstractHttp1Call call;
    private boolean keepAlive;
    private boolean requestComplete;
    private boolean responseComplete;
    private long discardedBytes;

    /**
     * @param onUpgrade runs before the connection is upgraded to WebSocket
     * @param onProgress runs when {@link #isComplete} may have become true
     */
    Http1Exchange(
            Connection connection, Http1Reader reader, HttpRequest request, Runnable onUpgrade, Runnable onProgress) {
        super(connection);
        this.channel = connection.channel();
        this.reader = reader;
        this.request = request;
        this.onUpgrade = onUpgrade;
        this.onProgress = onProgress;
        keepAlive = HttpUtil.isKeepAlive(request);
    }

    /** Returns whether the request has been read and the response has been written. */
    boolean isComplete() {
        return requestComplete && responseComplete;
    }

    /** Returns whether the handler has opened a call, and therefore reads the body itself. */
    boolean isStreaming() {
        return call != null;
    }

    boolean isRequestComplete() {
        return requestComplete;
    }

    /** Returns whether the response may continue for as long as the client stays connected. */
    boolean isOpenEnded() {
        return call != null && call.isOpen() && (call instanceof WebSocketCall || !call.listener.isBounded());
    }

    boolean isKeepAlive() {
        return keepAlive;
    }

    void disableKeepAlive() {
        keepAlive = false;
    }

    // ---- Request

    void onContent(ByteBuf content, boolean last) {
        requestComplete = last;
        if (call instanceof Call streaming && streaming.isOpen()) {
            streaming.onContent(content, last);
        } else {
            discard(content.readableBytes());
        }
        if (last) {
            reader.readAfterPoll(); // detects a disconnect, or reads the next request
            onProgress.run();
        }
    }

    /** Skips unwanted content to keep the connection usable, up to the size of the largest valid request. */
    private void discard(int bytes) {
        discardedBytes += bytes;
        if (discardedBytes
                > (long) WebSocketCall.TEXT_EXPANSION
                        * connection.config().limits().maxMessageBytes()) {
            channel.close();
        } else if (!requestComplete) {
            reader.readLater();
        }
    }

    void onFrame(WebSocketFrame frame) {
        if (call instanceof WebSocketCall webSocket) {
            webSocket.onFrame(frame);
        }
    }

    /** Called if nothing more can be read from the connection. */
    void onInputFailed(Status status) {
        requestComplete = true;
        keepAlive = false;
        if (call != null && call.isOpen()) {
            call.listener.onInputFailed(status);
        }
        onProgress.run();
    }

    /** Called when all input has been read and the client will send no more. */
    void onEndOfInput() {
        keepAlive = false;
        if (!requestComplete) {
            onInputFailed(UNEXPECTED_EOF);
        }
    }

    /** Called after a half-close. Cancels a call that could otherwise wait forever for a client that is gone. */
    void cancelIfOpenEnded() {
        if (requestComplete && isOpenEnded()) {
            if (call instanceof Call) {
                onInputFailed(HALF_CLOSED);
            }
            channel.close();
        }
    }

    void onClosed() {
        if (call != null) {
            call.onClosed();
        }
    }

    @Override
    public String method() {
        return request.method().name();
    }

    @Override
    public @Nullable String header(String name) {
        return request.headers().get(name);
    }

    @Override
    public void forEachHeader(BiConsumer<String, String> action) {
        request.headers().forEach(header -> action.accept(header.getKey().toLowerCase(Locale.ROOT), header.getValue()));
    }

    @Override
    public boolean isWebSocketUpgrade() {
        return WebSocketCall.isUpgrade(request);
    }

    // ---- Response

    @Override
    public void setResponseHeader(String name, String value) {
        responseHeaders.set(name, value);
    }

    @Override
    protected void openCall(Function<HttpCall, HttpCall.Listener> handler) {
        if (isWebSocketUpgrade()) {
            onUpgrade.run();
            WebSocketCall.handshake(connection, request, responseHeaders);
            call = new WebSocketCall(connection, reader, Http1ServerHandler.callBytes(request), handler);
        } else {
            call = new Call(handler);
        }
    }

    @Override
    protected void abortCall() {
        if (call != null) {
            call.abort();
        }
    }

    @Override
    protected void writeError(HttpResponseStatus status) {
        keepAlive = false;
        super.writeError(status);
    }

    @Override
    protected void writeResponse(int status, String contentType, byte[] body, Map<String, String> headers) {
        BufferReservation unsentBody = connection.account().newBuffer(Resource.HEAP, channel::close);
        if (!unsentBody.tryResize(body.length)) {
            Http1ServerHandler.rejectOverBudget(channel, ResourcePool.TOO_MANY_BYTES);
            return;
        }
        var response = new DefaultFullHttpResponse(
                responseVersion(), HttpResponseStatus.valueOf(status), Unpooled.wrappedBuffer(body));
        response.headers().setInt(Http1ServerHandler.CONTENT_LENGTH, body.length);
        setHeaders(response, contentType, headers);
        channel.writeAndFlush(response).addListener(_ -> unsentBody.release()).addListener(this::onLastWrite);
    }

    @SuppressWarnings("JavaUtilDate") // the type that Netty formats
    private void setHeaders(HttpResponse response, String contentType, Map<String, String> headers) {
        response.headers().set(Http1ServerHandler.CONTENT_TYPE, contentType).add(responseHeaders);
        response.headers().set("Date", new Date());
        headers.forEach(response.headers()::set);
        if (keepAlive != response.protocolVersion().isKeepAliveDefault()) {
            response.headers()
                    .set(
                            Http1ServerHandler.CONNECTION,
                            keepAlive ? HttpHeaderValues.KEEP_ALIVE : HttpHeaderValues.CLOSE);
        }
    }

    private HttpVersion responseVersion() {
        return request.protocolVersion().minorVersion() == 0 ? HttpVersion.HTTP_1_0 : HttpVersion.HTTP_1_1;
    }

    private void onLastWrite(Future<?> write) {
        if (!write.isSuccess()) {
            channel.close();
            return;
        }
        responseComplete = true;
        if (!requestComplete) {
            reader.readWithTimeout(); // to discard the remainder of the request
        }
        onProgress.run();
    }

    /** The streaming form of the exchange. */
    private final class Call extends AbstractHttp1Call {
        /** Enough for the framing of a few chunks; the buffer grows if there are more. */
        private static final int FRAMING_BYTES = 64;

        private static final String CRLF = "\r\n";

        /** The bytes still to be sent in the current chunk of {@link #sendLines}, or 0 between chunks. */
        private long chunkRemainingBytes;

        Call(Function<HttpCall, Listener> handler) {
            super(connection, reader, Http1ServerHandler.callBytes(request), handler);
        }

        void onContent(ByteBuf content, boolean last) {
            if (content.isReadable()) {
                listener.onBody(content);
            }
            if (last && isOpen()) {
                listener.onEnd();
            }
        }

        @Override
        public boolean needsLineSizes() {
            return isChunked();
        }

        private boolean isChunked() {
            return request.protocolVersion().compareTo(HttpVersion.HTTP_1_1) >= 0;
        }

        @Override
        public void sendHeaders(int status, String contentType, Map<String, String> headers) {
            if (!isOpen()) {
                return;
            }
            var response = new DefaultHttpResponse(responseVersion(), HttpResponseStatus.valueOf(status));
            if (headers.keySet().stream().noneMatch(HttpHeaderNames.CONTENT_LENGTH::contentEqualsIgnoreCase)) {
                if (isChunked()) {
                    response.headers().set(Http1ServerHandler.TRANSFER_ENCODING, HttpHeaderValues.CHUNKED);
                } else {
                    keepAlive = false; // for HTTP/1.0, closing the connection ends the body
                }
            }
            setHeaders(response, contentType, headers);
            channel.write(response);
        }

        @Override
        public void send(ByteBuf content) {
            if (isOpen() && content.isReadable()) {
                write(channel, new DefaultHttpContent(content), content.readableBytes());
            } else {
                content.release();
            }
        }

        @Override
        public void sendLines(ByteBuf lines, long missingBytes) {
            if (!isOpen() || !lines.isReadable() || !isChunked()) {
                send(lines);
                return;
            }
            ByteBuf chunks = buffer(lines.readableBytes() + FRAMING_BYTES);
            try {
                encodeChunks(lines, missingBytes, chunks);
            } catch (RuntimeException | Error e) {
                chunks.release();
                channel.close(); // nothing can follow an incomplete chunk
                throw e;
            } finally {
                lines.release();
            }
            // Bypasses the codec, which would wrap the bytes in a chunk of its own.
            write(channel.pipeline().context(HttpServerCodec.class), chunks, chunks.readableBytes());
        }

        /** Encodes each line as one chunk. Unlike Netty's encoder, this needs only a chunk's size in advance. */
        private void encodeChunks(ByteBuf lines, long missingBytes, ByteBuf out) {
            while (lines.isReadable()) {
                int lineBreak = lines.bytesBefore((byte) '\n');
                boolean complete = lineBreak >= 0;
                int present = complete ? lineBreak + 1 : lines.readableBytes();
                long missing = complete ? 0 : missingBytes;
                if (chunkRemainingBytes == 0) {
                    chunkRemainingBytes = present + missing;
                    ByteBufUtil.writeAscii(out, Long.toHexString(chunkRemainingBytes) + CRLF);
                }
                if (chunkRemainingBytes != present + missing || (!complete && missing <= 0)) {
                    throw new IllegalStateException("the line length does not match the declared chunk size");
                }
                out.writeBytes(lines, present);
                chunkRemainingBytes = missing;
                if (complete) {
                    ByteBufUtil.writeAscii(out, CRLF);
                }
            }
        }

        @Override
        public void end() {
            if (tryClose()) {
                write(channel, LastHttpContent.EMPTY_LAST_CONTENT, 0).addListener(Http1Exchange.this::onLastWrite);
            }
        }

        @Override
        public void abort() {
            if (tryClose()) {
                channel.close();
            }
        }
    }
}
