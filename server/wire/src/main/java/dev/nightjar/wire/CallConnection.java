/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import dev.nightjar.wire.memory.CallAccount;
import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoop;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * The connection-level part of a call: peer identity, buffers and outbound backpressure. Unless noted otherwise, all
 * methods must be called on the call's event loop.
 */
public interface CallConnection {

    /** Returns the event loop of the call. Thread-safe. */
    EventLoop eventLoop();

    /** Returns the client's address. */
    SocketAddress remoteAddress();

    /** Returns the name of the protocol that carries the call, for logs. */
    default String transportName() {
        return "grpc";
    }

    /** Returns the TLS session, or null on a plaintext connection. */
    default @Nullable TlsSession tlsSession() {
        return null;
    }

    /** Returns the name in the client's verified certificate; empty if there is none. */
    default String clientName() {
        TlsSession session = tlsSession();
        return session == null ? "" : session.clientName();
    }

    /** Allocates a buffer for outbound data; it is direct if the call has a socket. */
    ByteBuf buffer(int initialCapacity);

    /**
     * Returns whether more data can be sent without excessive buffering. If this returns false, the listener's
     * {@code onWritable} is called when the call becomes writable again.
     */
    boolean isWritable();

    /**
     * Runs a task that produces a large response, either immediately or once the client has read enough of the earlier
     * responses on this connection. The task does not run if the call ends first.
     *
     * @param expectedBytes the capacity to reserve until the response is sent; a task with 0 runs at once
     */
    void reserveResponse(long expectedBytes, Runnable task);

    /** Returns the number of bytes that are queued but not yet written to the socket. */
    long queuedBytes();

    /** Returns the call's account, which must be asked before memory is used. Thread-safe, unlike the account. */
    CallAccount memory();
}
