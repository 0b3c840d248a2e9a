/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The server side of a gRPC call whose messages are serialized bytes. Unless noted otherwise, all methods must be
 * called on the call's event loop.
 *
 * <p>A <em>framed</em> message starts with gRPC's five-byte prefix: a compression flag and a 32-bit length. Methods
 * that send a buffer take ownership of it; after the call has ended they only release it.
 */
public interface RawCall extends CallConnection {
    /** The status of a call that the client has cancelled or abandoned. The description matches etcd's. */
    Status CANCELLED = Status.CANCELLED.withDescription("context canceled");

    /** The status of a call whose deadline has passed. The description matches etcd's. */
    Status DEADLINE_EXCEEDED = Status.DEADLINE_EXCEEDED.withDescription("context deadline exceeded");

    /** The default status of a call whose handler has thrown. */
    Status HANDLER_FAILED = Status.INTERNAL.withDescription("the server failed on this call");

    /**
     * Queues the given number of framed messages. They are flushed at the end of the current event loop iteration, or
     * earlier if much data is queued.
     */
    void send(ByteBuf framedMessages, int messages);

    /** Queues one framed message. */
    default void send(ByteBuf framedMessage) {
        send(framedMessage, 1);
    }

    /**
     * Queues one part of a message that is too large to hold in memory at once. The first part starts with the prefix,
     * which has flag 0 and the total length. Nothing else may be sent until the message is complete. While it sends
     * parts, a call becomes unwritable at a few hundred kilobytes of queued data.
     */
    void sendPart(ByteBuf part, boolean first);

    /**
     * Returns a meter for the next streamed message that is sent in parts, or null if the length in the prefix is
     * sufficient.
     *
     * <p>A call that transcodes messages may need the transcoded length in advance. Before the first {@link #sendPart},
     * pass all fields of the message to the most recent meter, without the prefix and with the elements of each
     * repeated field adjacent. The meter does not retain the buffers. It may be used from any thread, but not
     * concurrently.
     */
    default @Nullable Consumer<ByteBuf> newMeter() {
        return null;
    }

    /**
     * Sends the only response message and finishes the call with status OK. Unlike {@link #send} followed by
     * {@link #finish}, this flushes once regardless of the message size.
     */
    default void sendAndFinish(ByteBuf framedMessage) {
        send(framedMessage);
        finish(Status.OK);
    }

    /** Returns whether {@link #send} compresses messages, which takes time proportional to their size. */
    default boolean isCompressionEnabled() {
        return false;
    }

    /**
     * Compresses framed messages ahead of {@link #send}, so that large ones can be compressed off the event loop.
     * Releases the argument and returns the buffer to send. Thread-safe.
     */
    default ByteBuf compress(ByteBuf framedMessages) {
        return framedMessages;
    }

    /** Ends the call with a status. Has no effect on the client if the call has already ended. */
    void finish(Status status);

    /**
     * Pauses (false) or resumes (true) the delivery of request messages. Undelivered messages count against the
     * flow-control window.
     */
    void setAutoRead(boolean enabled);

    /** Receives the events of a call on its event loop. */
    interface Listener {
        /** Ignores all events; for a call that its handler finishes immediately. */
        Listener NOOP = new Listener() {
            @Override
            public void onMessage(ByteBuf message) {}

            @Override
            public void onHalfClose() {}

            @Override
            public void onCancel(Status status) {}
        };

        /** Called with a complete, decompressed message without its prefix. Retain the buffer to use it later. */
        void onMessage(ByteBuf message);

        /** Called when the client has sent its last message. The call stays open until {@link RawCall#finish}. */
        void onHalfClose();

        /**
         * Called once if the call ends without {@link RawCall#finish}, for example by a reset, an expired deadline or a
         * closed connection.
         */
        void onCancel(Status status);

        /** Called when the call becomes writable after {@link RawCall#isWritable} returned false. */
        default void onWritable() {}

        /** Returns the status that ends the call after the handler has thrown; {@code fallback} by default. */
        default Status statusOf(Throwable failure, Status fallback) {
            return fallback;
        }
    }
}
