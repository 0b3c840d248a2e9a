/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoop;
import io.netty.util.AttributeKey;
import java.net.SocketAddress;
import java.util.function.Supplier;
import javax.net.ssl.SSLSession;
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

    /** Returns the TLS session, which holds the client's certificates, or null on a plaintext connection. */
    default @Nullable SSLSession tlsSession() {
        return null;
    }

    /** Returns whether {@link #markAuthenticated} was called on this connection. */
    boolean isAuthenticated();

    /**
     * Records that the client has presented valid credentials, or needs none. Until then the connection is limited to a
     * small part of the {@link RequestBudget}. This grants no permission.
     *
     * @param user to whom the connection counts when connections are evicted; may be empty
     */
    void markAuthenticated(String user);

    /** Returns a value that all calls on this connection share, creating it on first use. */
    <T> T connectionAttribute(AttributeKey<T> key, Supplier<T> factory);

    /** Allocates a buffer for outbound data; it is direct if the call has a socket. */
    ByteBuf buffer(int initialCapacity);

    /**
     * Returns whether more data can be sent without excessive buffering. If this returns false, the listener's
     * {@code onWritable} is called when the call becomes writable again.
     */
    boolean isWritable();

    /**
     * Runs a task that produces the response, either immediately or once the client has read enough of the earlier
     * responses on this connection. The task does not run if the call ends first. If too many calls are waiting, the
     * call fails.
     *
     * @param expectedBytes the capacity to reserve until the response is sent, or 0 if the response is small or is
     *     streamed under the control of {@link #isWritable}
     */
    void reserveResponse(long expectedBytes, Runnable task);

    /** Returns the number of bytes that are queued but not yet written to the socket. */
    long queuedBytes();

    /** Returns the account that must be asked before a large response is built. Thread-safe, unlike the account. */
    ResponsePool.Account memory();
}
