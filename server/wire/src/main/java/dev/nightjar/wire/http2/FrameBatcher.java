/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import dev.nightjar.wire.transport.ResponseLimiter;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2HeadersEncoder;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Collects the small DATA frames of a connection's streams in one buffer, and the HEADERS frames around unary responses. Netty's encoder needs two buffers, three promises
 * and a queue for each frame, which costs more than copying a small message. Not thread-safe; confined to the event loop.
 *
 * <p>The caller applies flow control. This handler sits between the codec and the socket, and writes its batch before
 * anything that the codec writes, so all frames reach the client in the order in which they were written.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class FrameBatcher extends ChannelOutboundHandlerAdapter {
    /** Larger payloads are not worth copying. */
    static final int MAX_PAYLOAD_BYTES = 4 * 1024;

    /** The frame size that every client must accept. */
    private static final int MAX_FRAME_BYTES = Http2CodecUtil.MAX_FRAME_SIZE_LOWER_BOUND;

    /** Enough for a usual response; the buffer grows for more. */
    private static final int MIN_BUFFER_BYTES = 512;

    private final ResponseLimiter limiter;
    private @Nullable ChannelHandlerContext context;
    private @Nullable Batch batch;
    private long unsentBytes;

    /** @param limiter counts the payloads until they are written to the socket */
    FrameBatcher(ResponseLimiter limiter) {
        this.limiter = limiter;
    }

    /** Returns the size of the payloads that were added, and are not yet written to the socket. */
    long unsentBytes() {
        return unsentBytes;
    }

    /**
     * Copies and releases a payload of up to {@link #MAX_PAYLOAD_BYTES}. {@code owner} is notified when it was written or
     * discarded. The caller must flush, at the latest after {@link ConnectionWriter#EARLY_FLUSH_BYTES}.
     */
    void add(int streamId, ByteBuf payload, ServerStream owner) {
        int bytes = payload.readableBytes();
        try {
            batchFor(bytes).add(streamId, payload, owner);
        } catch (RuntimeException | Error e) {
            owner.onSent(bytes);
            throw e;
        } finally {
            payload.release();
        }
        unsentBytes += bytes;
        limiter.onQueued(bytes);
    }

    /**
     * Appends a header block, which must fit one frame. The stream must have no data in this batch before its first block, and
     * none after its last.
     *
     * @param encoder the codec's encoder, whose compression table the client mirrors
     */
    void addHeaders(int streamId, Http2HeadersEncoder encoder, Http2Headers headers, boolean endOfStream)
            throws Http2Exception {
        ByteBuf frames = batchFor(0).frames;
        int start = frames.writerIndex();
        frames.writeMedium(0)
                .writeByte(Http2FrameTypes.HEADERS)
                .writeByte(Http2Flags.END_HEADERS | (endOfStream ? Http2Flags.END_STREAM : 0))
                .writeInt(streamId);
        encoder.encodeHeaders(streamId, headers, frames);
        frames.setMedium(start, frames.writerIndex() - start - Http2CodecUtil.FRAME_HEADER_LENGTH);
    }

    private Batch batchFor(int payloadBytes) {
        if (batch == null) {
            int bytes = Math.max(MIN_BUFFER_BYTES, Http2CodecUtil.FRAME_HEADER_LENGTH + payloadBytes);
            batch = new Batch(Objects.requireNonNull(context).alloc().ioBuffer(bytes));
        }
        return batch;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        context = ctx;
    }

    @Override
    public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
        writeBatch(ctx);
        ctx.write(message, promise);
    }

    @Override
    public void flush(ChannelHandlerContext ctx) {
        writeBatch(ctx);
        ctx.flush();
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        Batch unwritten = batch;
        if (unwritten != null) {
            batch = null;
            unwritten.frames.release();
            unwritten.onSent();
        }
    }

    private void writeBatch(ChannelHandlerContext ctx) {
        Batch complete = batch;
        if (complete != null) {
            batch = null;
            ctx.write(complete.frames).addListener(complete);
        }
    }

    /** Consecutive frames, with the owner and the payload size of each. */
    private final class Batch implements ChannelFutureListener {
        private final ByteBuf frames;
        private ServerStream[] owners = new ServerStream[1];
        private int[] payloadBytes = new int[1];
        private int count;

        Batch(ByteBuf frames) {
            this.frames = frames;
        }

        /** Extends the last frame if it belongs to the same stream. Changes nothing if an allocation fails. */
        void add(int streamId, ByteBuf payload, ServerStream owner) {
            int bytes = payload.readableBytes();
            frames.ensureWritable(Http2CodecUtil.FRAME_HEADER_LENGTH + bytes);
            if (count == 0 || owners[count - 1] != owner || payloadBytes[count - 1] + bytes > MAX_FRAME_BYTES) {
                beginFrame(streamId, owner);
            }
            frames.writeBytes(payload);
            int length = payloadBytes[count - 1] + bytes;
            payloadBytes[count - 1] = length;
            frames.setMedium(frames.writerIndex() - length - Http2CodecUtil.FRAME_HEADER_LENGTH, length);
        }

        /** Writes the header of an empty DATA frame without flags (RFC 9113, section 4.1). */
        private void beginFrame(int streamId, ServerStream owner) {
            if (count == owners.length) {
                payloadBytes = Arrays.copyOf(payloadBytes, 2 * count);
                owners = Arrays.copyOf(owners, 2 * count);
            }
            owners[count++] = owner;
            frames.writeMedium(0).writeByte(Http2FrameTypes.DATA).writeByte(0).writeInt(streamId);
        }

        @Override
        public void operationComplete(ChannelFuture future) {
            onSent();
            if (!future.isSuccess()) {
                future.channel().close(); // later frames must not follow a gap
            }
        }

        void onSent() {
            for (int i = 0; i < count; i++) {
                unsentBytes -= payloadBytes[i];
                limiter.onSent(payloadBytes[i]);
                owners[i].onSent(payloadBytes[i]);
            }
        }
    }
}
