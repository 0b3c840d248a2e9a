/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2Stream;
import java.io.IOException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * What the client sends on a call: cut into messages, decompressed, and kept under flow control while nobody wants it.
 * Owned by the call's loop.
 *
 * <p>Nothing is handed on while the handler has stopped reading, or while the call has not begun for want of room.
 */
final class CallInput implements MessageDeframer.Listener {

    private static final Status CUT_OFF = Status.INTERNAL.withDescription("unexpected EOF");
    private static final Status NOT_COMPRESSED =
            Status.INTERNAL.withDescription("grpc: compressed flag set with identity or empty encoding");

    /**
     * A message that expands by more than this factor is inflated in a time slice of its own. One read can hold
     * hundreds of messages that each expand a thousandfold, which would block the event loop for seconds.
     */
    private static final int MAX_INLINE_EXPANSION = 16;

    private final GrpcCall call;
    private final ServerConnection connection;
    private final Http2Stream stream;
    private final MessageDeframer assembler;
    private final boolean gzip;

    /** Bytes that the service has not seen yet. */
    private final RequestBudget.Reservation buffered;

    /** The last message that the service got, which it may keep until it finishes the call. */
    private final RequestBudget.Reservation delivered;

    private boolean reading = true;
    private boolean waitsForRoom;
    private boolean ended;
    private boolean endTold;

    /** Came in and not given back to the client's window. */
    private int withheldBytes;

    /** A compressed message that waits for its time slice; later messages wait behind it. */
    private @Nullable ByteBuf deferred;

    CallInput(GrpcCall call, ServerConnection connection, Http2Stream stream, boolean gzip) {
        this.call = call;
        this.connection = connection;
        this.stream = stream;
        this.gzip = gzip;
        assembler = new MessageDeframer(connection.ctx().alloc(), this);
        Runnable evict = this::evict;
        buffered = connection.account().reserve(evict);
        delivered = connection.account().reserve(evict);
    }

    /** Hands nothing on until {@link #proceed}. */
    void waitForRoom() {
        waitsForRoom = true;
    }

    /** There is room for the call's answer: it begins. */
    void proceed() {
        waitsForRoom = false;
        resume();
    }

    void read(boolean enabled) {
        if (reading != enabled) {
            reading = enabled;
            if (enabled && deferred != null) {
                connection.deferInflation(this);
            }
            resume();
        }
    }

    void expandWindow(int bytes) {
        connection.expandWindow(stream, bytes);
    }

    private void resume() {
        if (isFlowing() && !assembler.isDelivering()) {
            assembler.resume();
            afterInput();
            connection.giveBack(stream, settle(0));
        }
    }

    private boolean isFlowing() {
        return reading && !waitsForRoom && deferred == null;
    }

    /** See {@link StreamOwner#onData}. */
    int onData(ByteBuf data, boolean endOfStream) {
        int bytes = data.readableBytes();
        if (endOfStream) {
            ended = true;
        }
        if (call.isOpen()) {
            assembler.deframe(data);
            afterInput();
        }
        return settle(bytes);
    }

    void onHalfClose() {
        ended = true;
        afterInput();
    }

    /** The call has ended: drops what was kept. */
    void close() {
        assembler.close();
        dropDeferred();
        buffered.release();
        delivered.releaseWhenProcessed();
    }

    private void dropDeferred() {
        ByteBuf body = deferred;
        if (body != null) {
            deferred = null;
            body.release();
            connection.cancelInflation(this);
        }
    }

    boolean tryRetain(long bytes) {
        return delivered.tryRetain(bytes);
    }

    /** The service is done with the call, which may have been cancelled before. */
    void onServiceFinished() {
        delivered.release();
    }

    private void evict() {
        call.fail(RequestBudget.TOO_MANY_BYTES);
    }

    /** Counts what is kept, and tells the end of the input when everything before it has been told. */
    private void afterInput() {
        if (!call.isOpen()) {
            return;
        }
        int kept = assembler.pendingBytes();
        if (!buffered.tryResize((long) assembler.capacity() + (deferred == null ? 0 : deferred.capacity()))) {
            call.fail(RequestBudget.TOO_MANY_BYTES);
        } else if (ended && !endTold && !assembler.isDelivering() && deferred == null) {
            if (kept == 0) {
                endTold = true;
                call.tell(RawCall.Listener::onHalfClose);
            } else if (isFlowing()) {
                call.fail(CUT_OFF);
            }
        }
    }

    /** How much of what came the client may send again: all but what a paused reader has left lying. */
    private int settle(int newBytes) {
        int total = withheldBytes + newBytes;
        withheldBytes = isFlowing() || !call.isOpen() ? 0 : Math.min(total, assembler.pendingBytes());
        return total - withheldBytes;
    }

    @Override
    public boolean isReady() {
        return isFlowing() && call.isOpen();
    }

    @Override
    public boolean checkPrefix(int flag, long bodyBytes) {
        int max = connection.config().limits().maxMessageBytes();
        if (flag > 1) {
            call.fail(Status.INTERNAL.withDescription("grpc: received unexpected payload format " + flag));
        } else if (flag == 1 && !gzip) {
            call.fail(NOT_COMPRESSED);
        } else if (bodyBytes > max) {
            call.fail(Status.RESOURCE_EXHAUSTED.withDescription(
                    "grpc: received message larger than max (" + bodyBytes + " vs. " + max + ")"));
        }
        return call.isOpen();
    }

    @Override
    public void onMessage(int flag, ByteBuf body) {
        if (flag == 0) {
            deliver(body);
        } else {
            inflate(body, (long) MAX_INLINE_EXPANSION * body.readableBytes());
        }
    }

    /** Delivers the deferred message, and then those behind it. If reading is paused, {@link #read} asks again. */
    void inflateDeferred() {
        if (!reading) {
            return;
        }
        inflate(Objects.requireNonNull(deferred), Long.MAX_VALUE);
        dropDeferred(); // only now, so that the service cannot get the next message while it handles this one
        resume();
        afterInput();
    }

    /** Inflates and delivers a message, or defers it if it has more than {@code inlineBytes}. */
    private void inflate(ByteBuf body, long inlineBytes) {
        int max = connection.config().limits().maxMessageBytes();
        ByteBuf message;
        try {
            message = Gzip.inflate(body, connection.ctx().alloc(), (int) Math.min(max, inlineBytes));
        } catch (IOException e) {
            call.fail(Status.INTERNAL.withDescription(
                    "grpc: failed to decompress the received message: " + e.getMessage()));
            return;
        }
        if (message != null) {
            try {
                deliver(message);
            } finally {
                message.release();
            }
        } else if (inlineBytes < max) {
            deferred = body.copy();
            connection.deferInflation(this);
        } else {
            call.fail(Status.RESOURCE_EXHAUSTED.withDescription(
                    "grpc: received message after decompression larger than max " + max));
        }
    }

    private void deliver(ByteBuf message) {
        buffered.release(); // what is left in the buffer is charged again after the delivery
        if (delivered.tryRetain(message.readableBytes())) {
            call.deliver(message);
        } else {
            call.fail(RequestBudget.TOO_MANY_BYTES);
        }
    }
}
