/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.client;

import io.grpc.Status;
import io.netty.buffer.ByteBuf;

/**
 * A long-lived gRPC call to another server, with messages both ways. Owned by its event loop: all methods are called on
 * it.
 */
public interface ClientStream {

    /**
     * Queues a message with its five-byte prefix and takes over the buffer. It leaves at the end of the loop's turn, or
     * when the server takes it. After the call's end it is dropped.
     */
    void send(ByteBuf framedMessage);

    /** Ends the call and its connection; the listener is told, unless it was before. */
    void close();

    /** What happens to the call. If a method throws, the call ends. */
    interface Listener {

        /** A whole message without prefix; borrowed: copy or retain it to keep it. */
        void onMessage(ByteBuf message);

        /** So many bytes, prefixes included, have left for the socket or were dropped; also after the end. */
        void onSent(int bytes);

        /** The server has answered a ping, so many nanoseconds after it was queued. */
        default void onRoundTrip(long nanos) {}

        /**
         * The call is over, or has never begun. Called once.
         *
         * @param reason the server's status; {@link Status#UNAVAILABLE} if it was not the server who ended it
         */
        void onClosed(Status reason);
    }
}
