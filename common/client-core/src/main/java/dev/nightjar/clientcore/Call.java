/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import io.grpc.Status;
import org.jspecify.annotations.Nullable;

/** The client side of a call: a bounded queue of responses, followed by a status. Thread-safe; no method blocks. */
public interface Call {
    /** The most that a remote watch receives at once. grpc-proxy sends a whole backlog as one message. */
    int MAX_WATCH_BYTES =
            (int) Math.min(1 << 30, Math.max(16 << 20, Runtime.getRuntime().maxMemory() / 8));

    /** A larger response can never be parsed, because its bytes and their copies are on the heap together. */
    int MAX_RESPONSE_BYTES =
            (int) Math.min(Integer.MAX_VALUE, Runtime.getRuntime().maxMemory() / 2);

    /** Sets the listener for new responses and the status. It runs on an event loop and must not block. */
    void onChange(Runnable listener);

    /** Removes and returns the next response, or returns null if none is queued. */
    byte @Nullable [] poll();

    /** Returns the status, or null while the call is open. Read it before polling: no response arrives after it. */
    @Nullable
    Status status();

    /** Returns false only if the call has ended and its request is known not to have left this client. */
    boolean wasSent();

    /** Asks for backpressure even though the queue is not full. */
    default void setPaused(boolean paused) {}

    /** Sends another request on a remote stream, unless it has ended. */
    default void offer(byte[] request) {}

    /** Returns how much has arrived of a response that is not complete yet. */
    default long arrivingBytes() {
        return 0;
    }

    /** Returns whether the server of an accepted watcher responds to {@link #requestProgress} in order with its events. */
    default boolean reportsProgress() {
        return true;
    }

    /** Asks for the progress of a remote watcher. The server may ignore this. */
    default void requestProgress() {}

    /** Ends the call if it is open. */
    void cancel();
}
