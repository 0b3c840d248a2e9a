/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.mvcc.read.ChunkedRead;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * One large response message, which a {@link ChunkSender} sends in parts.
 *
 * <p>The message length is sent first, so after an error the client has a partial message and a status. That happens
 * if the store fails or is closed, or if the client retains too much.
 */
public final class ChunkedResponse implements ChunkSender.Source {

    public static final Status TOO_SLOW = Status.RESOURCE_EXHAUSTED.withDescription(
            "etcdserver: the response was read too slowly and was holding up a compaction");

    /** The bytes per period that a client must read while its response blocks other work, such as a snapshot. */
    public record MinReadRate(long periodNanos, long bytes) {
        /** Low enough for slow networks. */
        public static final MinReadRate DEFAULT = new MinReadRate(TimeUnit.SECONDS.toNanos(10), 1 << 20);

        /**
         * Runs {@code onTooSlow} on the call's event loop after each period in which the client read less.
         *
         * @param sentBytes the bytes passed to the call so far
         * @return the timer, which retains the call and its request until it is cancelled
         */
        public Future<?> monitor(RawCall call, LongSupplier sentBytes, Runnable onTooSlow) {
            AtomicLong lastReadBytes = new AtomicLong();
            Runnable check = () -> {
                long readBytes = sentBytes.getAsLong() - call.queuedBytes();
                if (readBytes - lastReadBytes.getAndSet(readBytes) < bytes) {
                    onTooSlow.run();
                }
            };
            return call.eventLoop().scheduleWithFixedDelay(check, periodNanos, periodNanos, TimeUnit.NANOSECONDS);
        }
    }

    /**
     * The encoded fields before and after the part of a response that is read from the store.
     *
     * @param bodyBytes the size of that part
     */
    public record Envelope(byte[] head, byte[] tail, long bodyBytes) {

        public long messageBytes() {
            return head.length + bodyBytes + tail.length;
        }

        /** Fills the buffer with the next chunk and returns whether it is the last. The first has the gRPC prefix. */
        public boolean writeChunk(ByteBuf out, ChunkedRead body, boolean first) {
            if (first) {
                out.writeByte(0).writeInt((int) messageBytes()).writeBytes(head);
            }
            ProtoEncoding.copy(body, out);
            if (!body.isDone() || out.writableBytes() < tail.length) {
                return false;
            }
            out.writeBytes(tail);
            return true;
        }
    }

    private final UnaryCall call;
    private final RawCall raw;
    private final ChunkSender sender;
    private final Envelope envelope;
    private final ChunkedRead body;
    private boolean complete;
    private long sentBytes;

    /** Takes ownership of {@code body}. */
    public ChunkedResponse(UnaryCall call, ChunkSender.Readers readers, Envelope envelope, ChunkedRead body) {
        this.call = call;
        this.raw = call.raw();
        this.sender = new ChunkSender(raw, readers, this);
        this.envelope = envelope;
        this.body = body;
    }

    Envelope envelope() {
        return envelope;
    }

    void start() {
        call.limitRetention(body::retention);
        advance();
    }

    void advance() {
        sender.advance();
    }

    void cancel() {
        sender.close();
    }

    @Override
    public ByteBuf read(int maxBytes) {
        ByteBuf chunk = raw.buffer(maxBytes);
        try {
            complete = envelope.writeChunk(chunk, body, sentBytes == 0);
            return chunk;
        } catch (RuntimeException | Error e) {
            chunk.release();
            throw e;
        }
    }

    @Override
    public long maxBytes() {
        long remainingBytes = ProtoEncoding.PREFIX_BYTES + envelope.messageBytes() - sentBytes;
        return Math.min(ChunkSender.CHUNK_BYTES, remainingBytes + RangeCursor.MAX_FIELD_HEADER_BYTES);
    }

    @Override
    public void send(ByteBuf chunk) {
        if (!call.checkPermit()) {
            return;
        }
        boolean first = sentBytes == 0;
        sentBytes += chunk.readableBytes();
        if (complete && sentBytes != ProtoEncoding.PREFIX_BYTES + envelope.messageBytes()) {
            throw new IllegalStateException("chunked response has the wrong size: " + sentBytes);
        }
        raw.sendPart(chunk.retain(), first);
        if (complete) {
            call.finish(Status.OK);
        }
    }

    @Override
    public void fail(Throwable cause) {
        call.failInternal(cause);
    }

    @Override
    public void close() {
        body.close();
    }
}
