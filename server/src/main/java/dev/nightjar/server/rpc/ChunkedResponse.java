/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.mvcc.ChunkedRead;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Sends one large response message in chunks, as fast as the client reads them. Confined to the call's event loop;
 * chunks are copied on a reader thread, one at a time.
 *
 * <p>The message length is sent first, so after an error the client has a partial message and a status. That happens
 * if the store fails or is closed, or if the client is below the {@link MinReadRate}.
 */
public final class ChunkedResponse {

    /** Large enough to amortize the hand-off between threads. */
    public static final int CHUNK_BYTES = 256 * 1024;

    public static final Status TOO_SLOW = Status.RESOURCE_EXHAUSTED.withDescription(
            "etcdserver: the answer was read too slowly, a compaction waits for the end of it");

    /** The bytes per period that a client must read while its response blocks other work, such as a compaction. */
    public record MinReadRate(long periodNanos, long bytes) {
        /** Low enough for slow networks. */
        public static final MinReadRate DEFAULT = new MinReadRate(TimeUnit.SECONDS.toNanos(10), 1 << 20);

        /**
         * Runs {@code onTooSlow} on the call's event loop after each period in which the client read less, until the
         * response is closed.
         *
         * @param sentBytes the bytes passed to the call so far
         */
        public void monitor(RawCall call, LongSupplier sentBytes, BooleanSupplier closed, Runnable onTooSlow) {
            schedule(call, sentBytes, closed, onTooSlow, 0);
        }

        private void schedule(
                RawCall call, LongSupplier sentBytes, BooleanSupplier closed, Runnable onTooSlow, long lastReadBytes) {
            Runnable check = () -> {
                if (closed.getAsBoolean()) {
                    return;
                }
                long readBytes = sentBytes.getAsLong() - call.queuedBytes();
                if (readBytes - lastReadBytes < bytes) {
                    onTooSlow.run();
                }
                if (!closed.getAsBoolean()) {
                    schedule(call, sentBytes, closed, onTooSlow, readBytes);
                }
            };
            var _ = call.eventLoop().schedule(check, periodNanos, TimeUnit.NANOSECONDS);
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

    private enum State {
        /** Waiting for the call to become writable. */
        IDLE,
        /** Waiting to retry, because there was no memory or no reader thread. */
        BACKING_OFF,
        /** A reader thread is using the body, which is closed only when its chunk is back. */
        COPYING,
        CLOSED
    }

    private final UnaryCall call;
    private final RawCall raw;
    private final Executor readers;
    private final Envelope envelope;
    private final ChunkedRead body;
    private final MinReadRate minReadRate;
    private State state = State.IDLE;
    private boolean started;
    private long sentBytes;

    /** Takes ownership of {@code body}. */
    public ChunkedResponse(
            UnaryCall call, Executor readers, Envelope envelope, ChunkedRead body, MinReadRate minReadRate) {
        this.call = call;
        this.raw = call.raw();
        this.readers = readers;
        this.envelope = envelope;
        this.body = body;
        this.minReadRate = minReadRate;
    }

    Envelope envelope() {
        return envelope;
    }

    void start() {
        minReadRate.monitor(raw, () -> sentBytes, () -> state == State.CLOSED, this::onTooSlow);
        advance();
    }

    /** Starts copying the next chunk if the call is writable. */
    void advance() {
        if (state != State.IDLE || !raw.isWritable()) {
            return;
        }
        if (!raw.hasMemoryFor(CHUNK_BYTES)) {
            backOff();
            return;
        }
        boolean first = !started;
        try {
            readers.execute(() -> copyChunk(first));
            started = true;
            state = State.COPYING;
        } catch (RejectedExecutionException e) {
            backOff();
        }
    }

    private void backOff() {
        state = State.BACKING_OFF;
        CallTasks.retryLater(raw, () -> {
            if (state == State.BACKING_OFF) {
                state = State.IDLE;
                advance();
            }
        });
    }

    /** Runs on a reader thread. */
    private void copyChunk(boolean first) {
        ByteBuf chunk = raw.buffer(CHUNK_BYTES);
        Runnable next;
        try {
            boolean last = envelope.writeChunk(chunk, body, first);
            next = () -> onCopied(chunk, first, last);
        } catch (RuntimeException | Error e) {
            next = () -> onFailure(chunk, e);
        }
        try {
            raw.eventLoop().execute(next);
        } catch (RejectedExecutionException e) { // the server has stopped
            chunk.release();
            body.close();
        }
    }

    private void onCopied(ByteBuf chunk, boolean first, boolean last) {
        if (state == State.CLOSED) {
            chunk.release();
            body.close();
            return;
        }
        state = State.IDLE;
        sentBytes += chunk.readableBytes();
        if (last && sentBytes != ProtoEncoding.PREFIX_BYTES + envelope.messageBytes()) {
            onFailure(chunk, new IllegalStateException("chunked response has the wrong size: " + sentBytes));
            return;
        }
        raw.sendPart(chunk, first);
        if (last) {
            close();
            call.finish(Status.OK);
        } else {
            advance();
        }
    }

    private void onFailure(ByteBuf chunk, Throwable cause) {
        chunk.release();
        body.close();
        if (state != State.CLOSED) {
            state = State.CLOSED;
            call.failInternal(cause);
        }
    }

    void close() {
        State previous = state;
        state = State.CLOSED;
        if (previous == State.IDLE || previous == State.BACKING_OFF) {
            body.close();
        }
    }

    private void onTooSlow() {
        if (body.blocksCompaction()) {
            close();
            call.finish(TOO_SLOW);
        }
    }
}
