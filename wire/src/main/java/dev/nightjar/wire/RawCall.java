/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One gRPC call at the level of bytes. Owned by its event loop: all methods are called on it. */
public interface RawCall extends CallConnection {

    /**
     * Queues so many whole messages, each with its five-byte prefix, and takes over the buffer. What is queued is sent
     * at the end of the loop's turn, or earlier if much is queued. Does nothing but release after the call's end.
     */
    void send(ByteBuf framedMessages, int messages);

    /** Queues one message. */
    default void send(ByteBuf framedMessage) {
        send(framedMessage, 1);
    }

    /**
     * Queues a part of one message that is too large to be in memory as a whole, and takes over the buffer. The first
     * part begins with the message's prefix, flag zero and whole length; all parts together are the message, and
     * nothing else is sent in between. A call that sends parts is not writable while some hundred kilobytes are queued.
     */
    void sendPart(ByteBuf part, boolean first);

    /**
     * Returns a meter for the next message of a stream that is sent in parts, or null if the call needs only the length
     * in its prefix. A call that transcodes messages may have to know the transcoded length first: before the first
     * {@link #sendPart}, the latest meter must have been given all fields of the message, without the prefix and with
     * the elements of a repeated field together. It borrows the buffers, and may be used by any one thread at a time.
     */
    default @Nullable Consumer<ByteBuf> newMeter() {
        return null;
    }

    /**
     * Sends the only message of an answer and ends the call with status OK; takes over the buffer. Unlike {@link #send}
     * and {@link #finish} one after the other, however long the message is, both leave in one flush.
     */
    default void reply(ByteBuf framedMessage) {
        send(framedMessage);
        finish(Status.OK, new Metadata());
    }

    /** Whether {@link #send} compresses messages, which takes time that grows with their length. */
    boolean compresses();

    /**
     * Does ahead what {@link #send} would do to large messages; takes over the buffer and returns another one for
     * {@code send}. Any thread.
     */
    ByteBuf compress(ByteBuf framedMessages);

    /** Ends the call with a status and optional trailers. Does nothing after the call's end. */
    void finish(Status status, Metadata trailers);

    /**
     * Sets what the {@link RequestBudget} charges for the last request until the call is finished. By default that is
     * the size of the message; a handler that keeps more calls this.
     *
     * @return false if the budget is exhausted; the handler then has to finish the call
     */
    boolean tryRetain(long bytes);

    /** Stops (false) or resumes (true) delivery of the client's messages; they stay under flow control meanwhile. */
    void read(boolean enabled);

    /**
     * Raises the flow-control window of this call and its connection, for a trusted client that streams bulk data over
     * a long link. The server buffers up to this much while delivery is stopped. Does nothing without HTTP/2.
     */
    default void expandWindow(int bytes) {}

    /** What happens to a call. */
    interface Listener {
        /** Hears nothing: for a call that was finished before it began. */
        Listener DEAF = new Listener() {
            @Override
            public void onMessage(ByteBuf message) {}

            @Override
            public void onHalfClose() {}

            @Override
            public void onCancel(Status status) {}
        };

        /** A whole, decompressed message without prefix; borrowed: retain it to keep it. */
        void onMessage(ByteBuf message);

        /** The client sends no more. The call goes on until {@link RawCall#finish}. */
        void onHalfClose();

        /** The call ended otherwise than by {@link RawCall#finish}: reset, deadline, connection gone. Called once. */
        void onCancel(Status status);

        /** The call takes bytes again after {@link RawCall#isWritable} was false. */
        default void onWritable() {}

        /** Returns the status that ends the call after the handler has thrown; {@code fallback} by default. */
        default Status statusOf(Throwable failure, Status fallback) {
            return fallback;
        }
    }
}
