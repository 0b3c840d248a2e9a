/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.Map;

/**
 * An HTTP request and response whose bodies are streamed, possibly at the same time. Unless noted otherwise, all
 * methods must be called on the call's event loop.
 *
 * <p>If the client requested a WebSocket upgrade, each inbound message is delivered as request content and each line of
 * the response is sent as one message.
 */
public interface HttpCall extends CallConnection {
    @Override
    default String transportName() {
        return "http";
    }

    /** Requests more content, the end of the request, or both. The client is subject to backpressure until then. */
    void read();

    /** Sets whether reading waits for memory, so that the client neither counts as stalled nor sends more than it must. */
    default void setWaitingForMemory(boolean waiting) {}

    /** Sends the response headers. The body may have any length unless {@code headers} has a content-length. */
    void sendHeaders(int status, String contentType, Map<String, String> headers);

    /** Queues response content and takes ownership of the buffer. Only releases it if the call has ended. */
    void send(ByteBuf content);

    /** Returns whether {@link #sendLines} frames each line, as an HTTP/1.1 chunk or a WebSocket frame. Thread-safe. */
    default boolean needsLineSizes() {
        return false;
    }

    /**
     * Like {@link #send}, for a response without a content-length. If the call {@link #needsLineSizes}, each line
     * becomes exactly one chunk or frame, even if it spans several calls.
     *
     * @param missingBytes how many bytes of the last line will follow, or 0 if {@code lines} ends with a line break
     */
    default void sendLines(ByteBuf lines, long missingBytes) {
        send(lines);
    }

    /** Ends the response. The remainder of the request is discarded. */
    void end();

    /** Aborts the response in a way that the client can distinguish from a complete one. */
    void abort();

    /** Receives the events of a call on its event loop. */
    interface Listener {
        /** Called with request content. The buffer is released when this method returns. */
        void onBody(ByteBuf content);

        /** Called at the end of the request. */
        void onEnd();

        /**
         * Called if the remainder of the request cannot be read, because it is malformed or cut short, or there is
         * no memory for it. An HTTP/1.1 connection closes after the response.
         *
         * @param status the error to report to the client
         */
        void onInputFailed(Status status);

        /** Called if the client disconnects before the response has ended. No further events follow. */
        void onClosed();

        /** Called when the call becomes writable after {@link HttpCall#isWritable} returned false. */
        void onWritable();

        /**
         * Returns whether the response ends by itself once the request has ended. If so, an HTTP/1.1 client that
         * half-closes its connection still gets the response. Otherwise the call is cancelled, because a half-close
         * cannot be told from a disconnect.
         */
        default boolean isBounded() {
            return false;
        }
    }
}
