/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.transport;

import dev.nightjar.wire.memory.BufferReservation;
import dev.nightjar.wire.memory.Resource;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.util.ReferenceCountUtil;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Precedes the TLS engine and passes only whole records to it, so that a partial one is charged to the connection. Not
 * thread-safe; confined to the event loop.
 *
 * <p>It can also delay a client's close_notify until its requests have been served. Tools such as socat half-close a TLS
 * connection by sending close_notify after the request. Netty's OpenSSL engine then refuses to write, so the response
 * would be lost. TLS 1.3 encrypts the record type, so any final record that is short enough for an alert is delayed; if it
 * is data after all, it would have had to wait for the earlier input anyway.
 */
public final class TlsRecordDecoder extends ByteToMessageDecoder {
    private static final int HEADER_BYTES = 5;
    private static final int LENGTH_OFFSET = 3;

    /** Enough for the IV, MAC and padding of any cipher suite. */
    private static final int MAX_ALERT_BYTES = 128;

    /** The record types from change_cipher_spec to application_data. */
    private static final int FIRST_TYPE = 20;

    private static final int LAST_TYPE = 23;

    /** The limit of TLS 1.2, which is the larger one. */
    private static final int MAX_LENGTH = (16 << 10) + 2048;

    private final Connection connection;
    private final BufferReservation reservation;
    private BooleanSupplier responsePending = () -> false;

    /** The start of a long record, which would otherwise pin a much larger buffer. */
    private @Nullable ByteBuf partial;

    /** Non-null while a record is being delayed. */
    private @Nullable ChannelHandlerContext delayed;

    /** Whether the end of the TCP input is waiting behind the delayed record. */
    private boolean shutdownDelayed;

    public TlsRecordDecoder(Connection connection) {
        this.connection = connection;
        reservation = connection.account().newInputBuffer(Resource.OFF_HEAP, connection::abort);
    }

    /** Sets the condition under which close_notify is delayed. Until then, all records pass. */
    public void delayCloseWhile(BooleanSupplier condition) {
        responsePending = condition;
    }

    /** Passes on a delayed record, in a separate task, if the condition no longer holds. */
    public void recheck() {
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
    public void channelRead(ChannelHandlerContext ctx, Object bytes) throws Exception {
        super.channelRead(ctx, bytes);
        // The rest may be unread. The client's progress does not matter, because a record is small.
        reservation.setWaitingForServer(!ctx.channel().config().isAutoRead());
        long held = (long) internalBuffer().capacity() + (partial == null ? 0 : partial.capacity());
        if (!ctx.isRemoved() && !reservation.tryResize(held)) {
            connection.abort();
        }
    }

    @Override
    protected void handlerRemoved0(ChannelHandlerContext ctx) {
        reservation.release();
        ReferenceCountUtil.release(partial);
        partial = null;
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
        delayed = null;
        if (partial != null) {
            partial.writeBytes(in, Math.min(partial.writableBytes(), in.readableBytes()));
            if (!partial.isWritable()) {
                out.add(partial);
                partial = null;
            }
            return;
        }
        int end = in.readerIndex();
        while (in.writerIndex() - end >= HEADER_BYTES) {
            int type = in.getByte(end);
            int length = in.getUnsignedShort(end + LENGTH_OFFSET);
            int next = end + HEADER_BYTES + length;
            if (type < FIRST_TYPE || type > LAST_TYPE || length > MAX_LENGTH) {
                end = in.writerIndex(); // the engine reports the error
            } else if (next > in.writerIndex() && end == in.readerIndex() && length > MAX_ALERT_BYTES) {
                partial = ctx.alloc().directBuffer(next - end, next - end).writeBytes(in);
                return;
            } else if (next > in.writerIndex()) {
                break;
            } else if (next == in.writerIndex() && length <= MAX_ALERT_BYTES && end > in.readerIndex()) {
                break; // whether to delay it depends on the records before it
            } else if (next == in.writerIndex() && length <= MAX_ALERT_BYTES && responsePending.getAsBoolean()) {
                delayed = ctx;
                break;
            } else {
                end = next;
            }
        }
        if (end > in.readerIndex()) {
            out.add(in.readRetainedSlice(end - in.readerIndex()));
        }
    }
}
