/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.transport;

import dev.nightjar.wire.CallConnection;
import dev.nightjar.wire.TlsSession;
import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoop;
import java.net.SocketAddress;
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
    public final @Nullable TlsSession tlsSession() {
        return connection.tlsSession();
    }

    @Override
    public final ByteBuf buffer(int initialCapacity) {
        return connection.channel().alloc().directBuffer(initialCapacity);
    }

    @Override
    public final long queuedBytes() {
        return memory().queuedBytes();
    }
}
