/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http1;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Delays a client's TLS close_notify until its requests have been served. Not thread-safe; confined to the event loop.
 *
 * <p>Tools such as socat half-close a TLS connection by sending close_notify after the request. Netty's OpenSSL engine
 * then refuses to write, so the response would be lost. This handler precedes the engine and follows the record
 * boundaries. TLS 1.3 encrypts the record type, so any final record that is short enough for an alert is delayed; if it
 * is data after all, it would have had to wait for the earlier input anyway.
 */
public final class CloseNotifyHandler extends ByteToMessageDecoder {
    private static final int HEADER_BYTES = 5;
    private static final int LENGTH_OFFSET = 3;

    /** Enough for the IV, MAC and padding of any cipher suite. */
    private static final int MAX_ALERT_BYTES = 128;

    private BooleanSupplier responsePending = () -> false;

    /** The bytes of the current record that have not been passed on yet. */
    private int remainingBytes;

    /** Non-null while a record is being delayed. */
    private @Nullable ChannelHandlerContext delayed;

    /** Whether the end of the TCP input is waiting behind the delayed record. */
    private boolean shutdownDelayed;

    /** Sets the condition under which close_notify is delayed. Until then, all records pass. */
    void delayWhile(BooleanSupplier condition) {
        responsePending = condition;
    }

    /** Passes on a delayed record, in a separate task, if the condition no longer holds. */
    void recheck() {
        ChannelHandlerContext ctx = delayed;
        if (ctx != null && !responsePending.getAsBoolean()) {
            ctx.executor().execute(() -> resume(ctx.pipeline()));
        }
    }

    private void resume(ChannelPipeline pipeline) {
        pipeline.fireChannelRead(Unpooled.EMPTY_BUFFER); // decodes the buffered record again
        if (shutdownDelayed) {
            shutdownDelayed = false;
            pipeline.fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
        if (event instanceof ChannelInputShutdownEvent && delayed != null) {
            shutdownDelayed = true;
        } else {
            super.userEventTriggered(ctx, event);
        }
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
        delayed = null;
        if (remainingBytes == 0) {
            if (in.readableBytes() < HEADER_BYTES) {
                return;
            }
            int length = in.getUnsignedShort(in.readerIndex() + LENGTH_OFFSET);
            boolean last = in.readableBytes() <= HEADER_BYTES + length;
            if (last && length <= MAX_ALERT_BYTES && responsePending.getAsBoolean()) {
                delayed = ctx;
                return;
            }
            remainingBytes = HEADER_BYTES + length;
        }
        int bytes = Math.min(remainingBytes, in.readableBytes());
        remainingBytes -= bytes;
        out.add(in.readRetainedSlice(bytes));
    }
}
