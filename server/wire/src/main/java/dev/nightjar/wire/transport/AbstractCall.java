/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.transport;

import dev.nightjar.wire.CallConnection;
import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.RequestBudget;
import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoop;
import io.netty.util.Attribute;
import io.netty.util.AttributeKey;
import java.net.SocketAddress;
import java.util.function.Supplier;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/** Base class of the calls on a network connection. Implements the methods that do not depend on the protocol. */
public abstract class AbstractCall implements CallConnection {
    private final Connection connection;

    protected AbstractCall(Connection connection) {
        this.connection = connection;
    }

    public final Connection connection() {
        return connection;
    }

    @Override
    public final EventLoop eventLoop() {
        return connection.eventLoop();
    }

    @Override
    public final SocketAddress remoteAddress() {
        return connection.remoteAddress();
    }

    @Override
    public final @Nullable SSLSession tlsSession() {
        return connection.tlsSession();
    }

    @Override
    public final boolean isAuthenticated() {
        return connection.account().isAuthenticated();
    }

    @Override
    public final void markAuthenticated(String user) {
        connection.account().markAuthenticated(user);
    }

    @Override
    public final <T> T connectionAttribute(AttributeKey<T> key, Supplier<T> factory) {
        Attribute<T> attribute = connection.channel().attr(key);
        T value = attribute.get();
        if (value == null) {
            value = factory.get();
            attribute.set(value);
        }
        return value;
    }

    @Override
    public final ByteBuf buffer(int initialCapacity) {
        return connection.channel().alloc().directBuffer(initialCapacity);
    }

    /** See {@link HttpCall#reserve}. */
    public final RequestBudget.Reservation reserve(Runnable onEvicted) {
        return connection.account().reserve(onEvicted);
    }

    @Override
    public final long queuedBytes() {
        return memory().queuedBytes();
    }
}
