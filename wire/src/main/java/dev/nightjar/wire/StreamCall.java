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

/** What calls on streams of HTTP/2 have in common: others use their connection too. Owned by its loop. */
abstract class StreamCall implements CallConnection {

    final ServerConnection connection;

    StreamCall(ServerConnection connection) {
        this.connection = connection;
    }

    @Override
    public final EventLoop loop() {
        return connection.loop();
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
    public final void markAuthenticated() {
        connection.account().markAuthenticated();
    }

    @Override
    public final <T> T ofConnection(AttributeKey<T> key, Supplier<T> first) {
        return Peers.shared(connection.ctx().channel(), key, first);
    }

    @Override
    public final ByteBuf buffer(int initialCapacity) {
        return connection.ctx().alloc().directBuffer(initialCapacity);
    }

    @Override
    public final boolean hasMemoryFor(long bytes) {
        return connection.config().tuning().answers().admit(connection.ctx().alloc(), bytes);
    }

    @Override
    public final boolean prefersParts() {
        return connection.config().unread().isSpent();
    }
}
