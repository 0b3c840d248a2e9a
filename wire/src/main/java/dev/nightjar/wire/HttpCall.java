/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.Map;

/**
 * An HTTP request that comes piece by piece and is answered so, both at the same time if need be. Owned by its event
 * loop: all methods are called on it.
 *
 * <p>A client that asks for a WebSocket gets one. Each message it sends is a piece of the request then, and each line
 * of the answer is a message to it.
 */
public interface HttpCall extends CallConnection {

    /** Asks for more of the request: another piece, its end, or both. The client is slowed down until then. */
    void read();

    /**
     * Returns an empty reservation for the parts of the request that the listener keeps. The caller releases it.
     *
     * @param onEvicted runs on the event loop when the {@link RequestBudget} takes the memory back
     */
    RequestBudget.Reservation reserve(Runnable onEvicted);

    /**
     * Begins the answer. {@code headers} come besides content-type; without a content-length among them the answer may
     * have any length.
     */
    void begin(int status, String contentType, Map<String, String> headers);

    /** Queues a piece of the answer's body, and takes the buffer over. Does nothing but release after the end. */
    void send(ByteBuf piece);

    /**
     * Counts bytes that the caller keeps until the client takes them among those that all clients have left unread; a
     * negative number when they are no longer kept.
     */
    void keeps(int bytes);

    /** Ends the answer. What the client still sends is dropped. */
    void end();

    /** Gives up such that the client sees that the answer is not whole. */
    void abort();

    /** What happens to a request. */
    interface Listener {
        /** Some bytes of the body, borrowed. */
        void onBody(ByteBuf piece);

        /** The request has come as a whole. */
        void onEnd();

        /**
         * The rest of the request cannot be read: it is malformed, or the {@link RequestBudget} is exhausted. An
         * HTTP/1.1 connection closes after the response.
         *
         * @param status for the client
         */
        void onInputFailed(Status status);

        /** The client has gone before the answer's end. Called once, last. */
        void onClosed();

        /** The call takes bytes again after {@link HttpCall#isWritable} was false. */
        void onWritable();
    }
}
