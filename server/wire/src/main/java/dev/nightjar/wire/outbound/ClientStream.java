/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.outbound;

import io.grpc.Status;
import io.netty.buffer.ByteBuf;

/** A long-lived bidirectional gRPC call to another server. All methods must be called on its event loop. */
public interface ClientStream {

    /**
     * Queues a message with its five-byte prefix and takes ownership of the buffer. The message is flushed at the end
     * of the current event loop iteration, subject to flow control, or discarded if the call has ended.
     */
    void send(ByteBuf framedMessage);

    /** Pauses (false) or resumes (true) reading from the socket. A long pause causes a keepalive timeout. */
    void setAutoRead(boolean enabled);

    /** Closes the call and its connection, and notifies the listener unless the call has already ended. */
    void close();

    /** Receives the events of a call on its event loop. An exception from a callback ends the call. */
    interface Listener {

        /** Called with a complete message without its prefix. Copy or retain the buffer to use it later. */
        void onMessage(ByteBuf message);

        /**
         * Called when bytes, including prefixes, were written to the socket or discarded; may follow {@link #onClosed}.
         */
        void onSent(int bytes);

        /** Called when the server acknowledges a ping, with the time since the ping was queued. */
        default void onRoundTrip(long nanos) {}

        /**
         * Called once when the call has ended or could not be established.
         *
         * @param reason the server's status, or {@link Status#UNAVAILABLE} if the connection failed or was closed
         */
        void onClosed(Status reason);
    }
}
