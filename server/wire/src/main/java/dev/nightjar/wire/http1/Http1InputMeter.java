/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http1;

import dev.nightjar.wire.memory.BufferReservation;
import dev.nightjar.wire.memory.ConnectionAccount;
import dev.nightjar.wire.memory.Resource;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufHolder;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpMessageDecoderResult;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.websocketx.WebSocketFrame;
import io.netty.handler.flow.FlowControlHandler;
import io.netty.util.ReferenceCountUtil;

/**
 * Charges the connection's account for the input buffered in the pipeline of an HTTP/1.1 or WebSocket connection. Not
 * thread-safe; confined to the event loop.
 *
 * <p>Netty's decoders do not expose how much they buffer. This handler precedes them and counts the inbound bytes;
 * {@link #messageQueue} follows them and subtracts the encoded size of each decoded message.
 */
final class Http1InputMeter extends ChannelDuplexHandler {
    /** Incomplete headers are buffered in parsed form, and a header takes as few as three bytes on the wire. */
    private static final int HTTP_EXPANSION = ConnectionAccount.HEADER_BYTES / 3;

    /** The buffer of an incomplete frame grows by doubling. */
    private static final int WEBSOCKET_EXPANSION = 2;

    /** Estimated memory of a decoded message without its headers and content. */
    private static final int MESSAGE_BYTES = 256;

    /**
     * A remainder up to this size is not charged after a read that completed a message. It may be framing that the
     * decoder has skipped, such as zeros before a chunk size, which would add up over the life of a connection.
     */
    private static final int MAX_SKIPPED_BYTES = 128;

    private static final int CRLF = 2;

    private final ConnectionAccount account;
    private final Runnable reject;
    private BufferReservation reservation;
    private long undecodedBytes;
    private long queuedBytes;
    private int expansion = HTTP_EXPANSION;
    private boolean chunked;
    private boolean decodedInRead;
    private boolean stopped;

    /** @param reject closes the connection when there is no memory */
    Http1InputMeter(ConnectionAccount account, Runnable reject) {
        this.reject = reject;
        this.account = account;
        reservation = account.newInputBuffer(Resource.HEAP, this::reject);
    }

    /** Returns the estimated memory of a request's line and headers. */
    static long headBytes(HttpRequest request) {
        return encodedHeadBytes(request)
                + (long) ConnectionAccount.HEADER_BYTES * request.headers().size();
    }

    /**
     * Returns the handler that queues decoded messages until they are read. A {@link ChannelInputShutdownEvent} is
     * passed on at once, and is also queued as the last message.
     */
    ChannelHandler messageQueue() {
        return new FlowControlHandler() {
            @Override
            public void channelRead(ChannelHandlerContext ctx, Object message) throws Exception {
                undecodedBytes = Math.max(0, undecodedBytes - encodedBytes(message));
                decodedInRead = true;
                queuedBytes += retainedBytes(message);
                super.channelRead(ctx, message);
            }

            @Override
            public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
                if (event instanceof ChannelInputShutdownEvent) {
                    channelRead(ctx, event);
                }
                super.userEventTriggered(ctx, event);
            }
        };
    }

    boolean hasQueuedMessages() {
        return queuedBytes > 0;
    }

    /** Called when a message is taken from the queue. */
    void onDequeued(Object message) {
        queuedBytes -= retainedBytes(message);
        reservation.markProgress();
        if (queuedBytes == 0 && undecodedBytes == 0) {
            reservation.release();
        }
    }

    /** Called when the connection is upgraded to WebSocket. */
    void onUpgrade() {
        expansion = WEBSOCKET_EXPANSION;
        reservation.release();
        reservation = account.newInputBuffer(Resource.OFF_HEAP, this::reject);
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object bytes) {
        if (stopped) {
            ReferenceCountUtil.release(bytes);
            return;
        }
        undecodedBytes += ((ByteBuf) bytes).readableBytes();
        decodedInRead = false;
        ctx.fireChannelRead(bytes);
        if (decodedInRead && undecodedBytes <= MAX_SKIPPED_BYTES) {
            undecodedBytes = 0;
        }
        if (!stopped && !reservation.tryResize(queuedBytes + undecodedBytes * expansion)) {
            reject();
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        stopped = true;
        reservation.release();
    }

    private void reject() {
        stopped = true;
        reject.run();
    }

    private static long retainedBytes(Object message) {
        return MESSAGE_BYTES
                + switch (message) {
                    case HttpRequest request -> headBytes(request);
                    case LastHttpContent last ->
                        last.content().readableBytes()
                                + (long) ConnectionAccount.HEADER_BYTES
                                        * last.trailingHeaders().size();
                    case ByteBufHolder holder -> holder.content().readableBytes();
                    default -> 0;
                };
    }

    /** Returns the size of a message on the wire, without chunk extensions and trailers; long ones stay charged. */
    private long encodedBytes(Object message) {
        return switch (message) {
            case HttpRequest request -> {
                chunked = HttpUtil.isTransferEncodingChunked(request);
                yield encodedHeadBytes(request);
            }
            case HttpContent content -> {
                int length = content.content().readableBytes();
                yield chunked ? Integer.toHexString(length).length() + CRLF + length + CRLF : length;
            }
            case WebSocketFrame frame -> {
                int length = frame.content().readableBytes();
                yield length + (length < 126 ? 6 : length < 65_536 ? 8 : 14); // RFC 6455, section 5.2, masked
            }
            default -> 0;
        };
    }

    private static long encodedHeadBytes(HttpRequest request) {
        int textBytes = request.decoderResult() instanceof HttpMessageDecoderResult result ? result.totalSize() : 0;
        return textBytes + (long) CRLF * (request.headers().size() + 2);
    }
}
