/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.memory.BufferReservation;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.transport.AbstractCall;
import dev.nightjar.wire.transport.AbstractHttpExchange;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.DateFormatter;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.util.ReferenceCountUtil;
import java.util.Date;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A plain HTTP request on an HTTP/2 stream. Confined to the event loop, except for {@link #respond}. */
public final class Http2Exchange extends AbstractHttpExchange implements ServerStream.Listener {
    private final ServerStream stream;
    private final Http2Headers requestHeaders;
    private final Map<String, String> responseHeaders = new LinkedHashMap<>();

    /** The body passed to {@link #respond}, until the stream is closed. */
    private final BufferReservation unsentBody;

    private @Nullable Call call;

    private Http2Exchange(ServerStream stream, Http2Headers requestHeaders) {
        super(stream.connection());
        this.stream = stream;
        this.requestHeaders = requestHeaders;
        unsentBody = connection.account().newBuffer(Resource.HEAP, () -> stream.reset(Http2Error.ENHANCE_YOUR_CALM));
    }

    /** Serves a new stream with the port's {@link HttpHandler}. */
    public static void serve(ServerStream stream, Http2Headers headers) {
        var exchange = new Http2Exchange(stream, headers);
        stream.setListener(exchange);
        if (!exchange.tryParseTarget(headers.path().toString())) {
            exchange.fail(HttpResponseStatus.BAD_REQUEST);
        } else {
            exchange.invokeHandler();
        }
    }

    @Override
    public void onStreamClosed() {
        unsentBody.release();
    }

    @Override
    public String method() {
        return requestHeaders.method().toString();
    }

    @Override
    public @Nullable String header(String name) {
        String key = name.equalsIgnoreCase("host") ? ":authority" : name.toLowerCase(Locale.ROOT);
        @Nullable CharSequence value = requestHeaders.get(key);
        return value == null ? null : value.toString();
    }

    @Override
    public void forEachHeader(BiConsumer<String, String> action) {
        requestHeaders.forEach(header -> {
            String name = header.getKey().toString();
            if (!name.startsWith(":")) {
                action.accept(name, header.getValue().toString());
            }
        });
    }

    @Override
    public void setResponseHeader(String name, String value) {
        responseHeaders.put(name, value);
    }

    @Override
    protected void openCall(Function<HttpCall, HttpCall.Listener> handler) {
        call = new Call(handler);
        stream.setListener(call);
    }

    @Override
    protected void abortCall() {
        if (call != null) {
            call.abort();
        }
    }

    @Override
    protected void writeResponse(int status, String contentType, byte[] body, Map<String, String> headers) {
        if (!stream.isOpen()) {
            return;
        }
        if (!unsentBody.tryResize(body.length)) {
            stream.writeHeaders(budgetExhausted(), true);
            return;
        }
        Http2Headers response =
                newResponse(status, contentType, headers).setInt(HttpHeaderNames.CONTENT_LENGTH, body.length);
        boolean headersOnly = body.length == 0 || HttpMethod.HEAD.asciiName().contentEquals(requestHeaders.method());
        stream.writeHeaders(response, headersOnly);
        if (!headersOnly) {
            stream.writeData(Unpooled.wrappedBuffer(body), true);
        }
    }

    @SuppressWarnings("JavaUtilDate") // the type that Netty formats
    private Http2Headers newResponse(int status, String contentType, Map<String, String> headers) {
        Http2Headers response = new DefaultHttp2Headers()
                .status(Integer.toString(status))
                .set(HttpHeaderNames.CONTENT_TYPE, contentType)
                .set(HttpHeaderNames.DATE, DateFormatter.format(new Date()));
        responseHeaders.forEach((name, value) -> response.set(name.toLowerCase(Locale.ROOT), value));
        headers.forEach((name, value) -> response.set(name.toLowerCase(Locale.ROOT), value));
        return response;
    }

    /** Returns a 429 response that has its reason in gRPC's headers, because there is no memory for a body. */
    private static Http2Headers budgetExhausted() {
        return new DefaultHttp2Headers()
                .status(HttpResponseStatus.TOO_MANY_REQUESTS.codeAsText())
                .set(HttpHeaderNames.CONTENT_TYPE, "application/grpc")
                .setInt("grpc-status", ResourcePool.TOO_MANY_BYTES.getCode().value())
                .set("grpc-message", ResourcePool.TOO_MANY_BYTES.getDescription());
    }

    /** The streaming form of the exchange. Request content is withheld from the receive window until it is read. */
    private final class Call extends AbstractCall implements HttpCall, ServerStream.Listener {
        private final BufferReservation reservation;
        private final HttpCall.Listener listener;
        private @Nullable ByteBuf content;
        private boolean readRequested;
        private boolean deliveryScheduled;
        private boolean halfClosed;
        private boolean endDelivered;

        Call(Function<HttpCall, HttpCall.Listener> handler) {
            super(stream.connection());
            reservation = connection().account().newBuffer(Resource.OFF_HEAP, this::evict);
            listener = handler.apply(this);
        }

        @Override
        public int onData(ByteBuf data, boolean endOfStream) {
            if (!stream.isOpen()) {
                return data.readableBytes();
            }
            if (content == null) {
                content = connection().channel().alloc().buffer(data.readableBytes());
            }
            content.writeBytes(data);
            halfClosed |= endOfStream;
            if (reservation.tryResize(content.capacity())) {
                scheduleDelivery();
            } else {
                evict();
            }
            return 0;
        }

        @Override
        public void onHalfClose() {
            halfClosed = true;
            scheduleDelivery();
        }

        @Override
        public void setWaitingForMemory(boolean waiting) {
            reservation.setWaitingForServer(waiting);
            stream.setWaitingForMemory(waiting);
        }

        @Override
        public void read() {
            readRequested = true;
            scheduleDelivery();
        }

        /** Delivers in a separate task, because the listener may call {@link #read} from its callback. */
        private void scheduleDelivery() {
            if (readRequested && !deliveryScheduled && (content != null || (halfClosed && !endDelivered))) {
                deliveryScheduled = true;
                eventLoop().execute(this::deliver);
            }
        }

        private void deliver() {
            deliveryScheduled = false;
            if (!stream.isOpen() || !readRequested) {
                return;
            }
            readRequested = false;
            ByteBuf data = takeContent();
            if (data == null) {
                endDelivered = true;
                listener.onEnd();
                return;
            }
            try {
                listener.onBody(data);
            } finally {
                data.release();
            }
        }

        /** Removes the buffered content, if any, and returns its bytes to the budget and the receive window. */
        private @Nullable ByteBuf takeContent() {
            ByteBuf data = content;
            if (data != null) {
                content = null;
                reservation.release();
                stream.returnProcessedBytes(data.readableBytes());
            }
            return data;
        }

        /** Frees the buffered content. Resets the stream unless the listener ends the response itself. */
        private void evict() {
            listener.onInputFailed(ResourcePool.TOO_MANY_BYTES);
            if (stream.isOpen()) {
                abort();
                listener.onClosed();
            }
        }

        @Override
        public void onWritable() {
            listener.onWritable();
        }

        @Override
        public void onStreamClosed() {
            if (stream.isOpen()) {
                close();
                listener.onClosed();
            }
        }

        private void close() {
            stream.closeOutput();
            ReferenceCountUtil.release(takeContent());
        }

        @Override
        public void sendHeaders(int status, String contentType, Map<String, String> headers) {
            if (stream.isOpen()) {
                stream.writeHeaders(newResponse(status, contentType, headers), false);
            }
        }

        @Override
        public void send(ByteBuf data) {
            if (stream.isOpen() && data.isReadable()) {
                stream.releaseReservation();
                stream.writeData(data, false);
            } else {
                data.release();
            }
        }

        @Override
        public void end() {
            if (stream.isOpen()) {
                close();
                stream.writeData(Unpooled.EMPTY_BUFFER, true);
            }
        }

        @Override
        public void abort() {
            if (stream.isOpen()) {
                close();
                stream.reset(Http2Error.INTERNAL_ERROR);
            }
        }

        @Override
        public boolean isWritable() {
            return stream.isWritable();
        }

        @Override
        public void reserveResponse(long expectedBytes, Runnable task) {
            stream.acquire(expectedBytes, task);
        }

        @Override
        public CallAccount memory() {
            return stream.memory();
        }
    }
}
