/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.util.ReferenceCountUtil;
import org.jspecify.annotations.Nullable;

/**
 * Splits a byte stream into length-prefixed gRPC messages. Not thread-safe; confined to the event loop.
 *
 * <p>Message boundaries are independent of HTTP/2 frames. A message within a single frame is delivered as a slice of
 * it; only messages that span frames are copied. While the listener is not ready, input is buffered.
 */
public final class MessageDeframer {

    public static final int PREFIX_BYTES = 5;

    /** Limits how much is allocated before the announced bytes have arrived. */
    private static final int MAX_PREALLOCATED_BYTES = 64 * 1024;

    /** Receives the messages. */
    public interface Listener {
        /** Returns whether a message may be delivered now. Checked before each message. */
        boolean isReady();

        /** Called with a complete message without its prefix. Retain the buffer to use it later. */
        void onMessage(int flag, ByteBuf body);

        /** Validates a prefix as soon as it is complete. Returning false closes the deframer. May be called again. */
        boolean checkPrefix(int flag, long bodyBytes);
    }

    private final ByteBufAllocator alloc;
    private final Listener listener;
    private @Nullable ByteBuf pending;
    private boolean delivering;
    private boolean closed;

    public MessageDeframer(ByteBufAllocator alloc, Listener listener) {
        this.alloc = alloc;
        this.listener = listener;
    }

    /** Returns the number of buffered bytes. */
    int pendingBytes() {
        return pending == null ? 0 : pending.readableBytes();
    }

    /** Returns the capacity of the buffer that holds the pending bytes. */
    int capacity() {
        return pending == null ? 0 : pending.capacity();
    }

    /** Returns whether a delivery is in progress further up the stack. */
    boolean isDelivering() {
        return delivering;
    }

    /** Consumes all readable bytes and delivers the messages that they complete. Does not release the buffer. */
    public void deframe(ByteBuf data) {
        if (delivering) {
            throw new IllegalStateException("reentrant call during message delivery");
        }
        delivering = true;
        try {
            while (data.isReadable() && canDeliver()) {
                if (pending != null) {
                    fillFirstMessage(pending, data);
                    deliverAll(pending);
                } else if (!deliverOne(data)) {
                    break;
                }
                releaseIfEmpty();
            }
            bufferRemaining(data);
        } finally {
            delivering = false;
        }
    }

    /** Delivers buffered messages while the listener is ready. Has no effect during a delivery. */
    void resume() {
        if (delivering || pending == null) {
            return;
        }
        delivering = true;
        try {
            deliverAll(pending);
            releaseIfEmpty();
        } finally {
            delivering = false;
        }
    }

    /** Discards buffered and future input. */
    public void close() {
        closed = true;
        if (!delivering) {
            release();
        }
    }

    private boolean canDeliver() {
        return !closed && listener.isReady();
    }

    private void deliverAll(ByteBuf input) {
        while (input.isReadable() && canDeliver()) {
            if (!deliverOne(input)) {
                return;
            }
        }
    }

    /** Delivers one message. Returns false if it is incomplete or was rejected. */
    private boolean deliverOne(ByteBuf input) {
        int start = input.readerIndex();
        int readable = input.readableBytes();
        if (readable < PREFIX_BYTES) {
            return false;
        }
        int flag = input.getUnsignedByte(start);
        long length = input.getUnsignedInt(start + 1);
        if (!listener.checkPrefix(flag, length)) {
            closed = true;
            return false;
        }
        if (readable - PREFIX_BYTES < length || !canDeliver()) {
            return false;
        }
        input.skipBytes(PREFIX_BYTES);
        listener.onMessage(flag, input.readSlice((int) length));
        return true;
    }

    /** Appends only the bytes that the first buffered message is missing. */
    private static void fillFirstMessage(ByteBuf buffer, ByteBuf data) {
        int available = buffer.readableBytes();
        if (available < PREFIX_BYTES) {
            int n = Math.min(PREFIX_BYTES - available, data.readableBytes());
            buffer.writeBytes(data, n);
            available += n;
        }
        if (available >= PREFIX_BYTES) {
            long missing = PREFIX_BYTES + buffer.getUnsignedInt(buffer.readerIndex() + 1) - available;
            if (missing > 0) {
                int bytes = (int) Math.min(missing, data.readableBytes());
                ensureWritable(buffer, bytes, missing);
                buffer.writeBytes(data, bytes);
            }
        }
    }

    /** Grows a full buffer by doubling. Netty grows large buffers in fixed steps, which copies them repeatedly. */
    private static void ensureWritable(ByteBuf buffer, int bytes, long missing) {
        if (buffer.writableBytes() < bytes) {
            long messageEnd = buffer.writerIndex() + missing;
            long doubled = Math.max(buffer.writerIndex() + (long) bytes, 2L * buffer.capacity());
            buffer.capacity((int) Math.min(Integer.MAX_VALUE, Math.min(messageEnd, doubled)));
        }
    }

    private void bufferRemaining(ByteBuf data) {
        if (closed) {
            release();
            return;
        }
        if (!data.isReadable()) {
            return;
        }
        if (pending == null) {
            pending = alloc.directBuffer(canDeliver() ? initialCapacity(data) : data.readableBytes());
        } else if (pending.refCnt() == 1) { // otherwise the listener has retained a slice
            pending.discardSomeReadBytes();
        }
        pending.writeBytes(data);
    }

    private static int initialCapacity(ByteBuf data) {
        int readable = data.readableBytes();
        if (readable < PREFIX_BYTES) {
            return MAX_PREALLOCATED_BYTES / 16;
        }
        long messageEnd = PREFIX_BYTES + data.getUnsignedInt(data.readerIndex() + 1);
        return (int) Math.max(readable, Math.min(messageEnd, MAX_PREALLOCATED_BYTES));
    }

    private void releaseIfEmpty() {
        if (pending != null && (closed || !pending.isReadable())) {
            release();
        }
    }

    private void release() {
        ReferenceCountUtil.release(pending);
        pending = null;
    }
}
