/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.base.Supervisor;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes the length-prefixed frames of an upgraded connection. The frames that one iteration of the event loop
 * writes share a system call. Confined to the connection's event loop.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class FrameConnection extends ByteToMessageDecoder {
    /** How long a frame that nobody waits for may stay unflushed. */
    private static final long LAZY_FLUSH_MILLIS = 20;

    /** Receives the events of the connection. */
    interface Listener {
        /** Called when frames can be written. */
        default void onConnected() {}

        /** Called with a frame without its length. The buffer is valid only during the call. */
        void onFrame(ByteBuf frame);

        /** Called after each read with the memory that an incomplete frame holds. */
        void onRead(int bufferedBytes);

        /** Called when the connection has ended, possibly more than once. */
        void onDisconnected(Throwable cause);
    }

    private final Listener listener;
    private final Runnable flushTask = this::flush;
    private @Nullable ChannelHandlerContext context;
    private @Nullable ChannelFuture lastWrite;
    private long queuedBytes;
    private int unflushedBytes;
    private boolean flushScheduled;
    private boolean lazyFlushScheduled;
    private boolean paused;
    private boolean closed;

    FrameConnection(Listener listener) {
        this.listener = listener;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        context = ctx;
        if (closed) {
            close();
        } else {
            listener.onConnected();
        }
    }

    /**
     * Queues a frame with its length, and takes ownership of it. It is dropped unless the connection is established.
     *
     * @param lazy whether the frame may wait for a later one, which saves both ends a system call and a wake-up
     */
    void write(ByteBuf frame, boolean lazy) {
        if (context == null || closed) {
            frame.release();
            return;
        }
        queuedBytes += frame.readableBytes();
        unflushedBytes += frame.readableBytes();
        lastWrite = context.write(frame);
        if (!lazy && !flushScheduled) {
            flushScheduled = true;
            context.executor().execute(flushTask);
        } else if (lazy && !lazyFlushScheduled) {
            lazyFlushScheduled = true;
            context.executor().schedule(this::flushLazyFrames, LAZY_FLUSH_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    private void flushLazyFrames() {
        lazyFlushScheduled = false;
        flush();
    }

    private void flush() {
        flushScheduled = false;
        ChannelFuture written = lastWrite;
        int bytes = unflushedBytes;
        lastWrite = null;
        unflushedBytes = 0;
        if (written != null) {
            Objects.requireNonNull(context).flush();
            if (written.isDone()) {
                queuedBytes -= bytes;
            } else {
                written.addListener(_ -> queuedBytes -= bytes);
            }
        }
    }

    /** Returns the bytes that were passed to {@link #write} and have not reached the socket yet. */
    long queuedBytes() {
        return queuedBytes;
    }

    /** Pauses or resumes reading from the socket. The frames of the current read are still delivered. */
    void setPaused(boolean pause) {
        if (paused != pause && context != null) {
            paused = pause;
            context.channel().config().setAutoRead(!pause);
        }
    }

    boolean isPaused() {
        return paused;
    }

    /** Closes the socket without waiting for the peer to read the end of TLS. No further frame is delivered. */
    void close() {
        closed = true;
        ChannelHandlerContext first =
                context == null ? null : context.pipeline().firstContext();
        if (first != null) {
            first.close();
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object bytes) throws Exception {
        super.channelRead(ctx, bytes);
        listener.onRead(internalBuffer().capacity());
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) throws IOException {
        if (closed) {
            in.skipBytes(in.readableBytes());
        } else if (in.isReadable(PeerProtocol.LENGTH_BYTES)) {
            long length = in.getUnsignedInt(in.readerIndex());
            if (length > PeerProtocol.MAX_FRAME_BYTES) {
                throw new IOException("a frame of " + length + " bytes is too large");
            }
            if (in.isReadable(PeerProtocol.LENGTH_BYTES + (int) length)) {
                listener.onFrame(in.skipBytes(PeerProtocol.LENGTH_BYTES).readSlice((int) length));
            }
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) throws Exception {
        if (!paused) { // the superclass would read on
            super.channelReadComplete(ctx);
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) throws Exception {
        closed = true;
        super.channelInactive(ctx);
        listener.onDisconnected(new IOException("the connection was closed"));
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        Supervisor.reportIfFatal(cause);
        close();
        listener.onDisconnected(cause);
    }
}
