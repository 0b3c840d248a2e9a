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
 * What a call has of its connection: the client at the other end, memory, and room for the answer. Owned by the call's
 * event loop: all methods are called on it, if they do not say otherwise.
 */
public interface CallConnection {

    /** The loop that owns the call. */
    EventLoop loop();

    /** The client's address. */
    SocketAddress remoteAddress();

    /** The TLS session, whose peer certificates name the client; null in plaintext. */
    default @Nullable SSLSession tlsSession() {
        return null;
    }

    /** Returns whether {@link #markAuthenticated} was called on this connection. */
    boolean isAuthenticated();

    /**
     * Notes that the client has presented valid credentials, or needs none. Until then its connection gets only a small
     * part of the {@link RequestBudget}. This grants no permission.
     */
    void markAuthenticated();

    /** What all calls of this connection share under a key; made by the first one that asks. */
    <T> T ofConnection(AttributeKey<T> key, Supplier<T> first);

    /** An empty buffer for what is sent; direct if the call has a socket. */
    ByteBuf buffer(int initialCapacity);

    /**
     * Whether the call takes more now: the client reads, and fewer bytes are queued than the limit. The listener is
     * told when that comes back.
     */
    boolean isWritable();

    /**
     * Runs a task that makes the answer, now or as soon as the client has read enough of earlier answers. Not at all if
     * the call ends before, or if too many calls wait; the call is ended then.
     *
     * @param expectedBytes zero for an answer that is small or regulated by {@link #isWritable}; else what is set aside
     *     for the answer until it is sent, of what a connection may take for large ones
     */
    void whenRoom(long expectedBytes, Runnable make);

    /** Whether the process has memory for an answer of this size. Any thread. */
    boolean hasMemoryFor(long bytes);

    /**
     * Whether clients that do not read hold so much memory that a large message is better sent in parts: however many
     * they are, each then holds a part and not a message.
     */
    default boolean prefersParts() {
        return false;
    }

    /** Bytes that were sent and have not left for the socket. */
    long queuedBytes();
}
