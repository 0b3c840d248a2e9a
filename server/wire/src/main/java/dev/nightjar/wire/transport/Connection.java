/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.transport;

import dev.nightjar.wire.TlsSession;
import dev.nightjar.wire.memory.ConnectionAccount;
import dev.nightjar.wire.memory.ResourcePool;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.EventLoop;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.util.AttributeKey;
import io.netty.util.concurrent.Future;
import java.net.SocketAddress;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * An accepted connection, independent of its protocol: the channel, the configuration of its port, and its account in
 * the {@link ResourcePool}. Not thread-safe; confined to the channel's event loop.
 */
public record Connection(Channel channel, PortConfig config, ConnectionAccount account) {
    private static final AttributeKey<TlsSession> TLS_SESSION = AttributeKey.valueOf(Connection.class, "tls");

    /** The client of a Unix domain socket has no address. */
    private static final SocketAddress UNNAMED = new DomainSocketAddress("");

    /** User events that the server fires into the pipeline. */
    public enum Event {
        /** The server is shutting down; the connection should close once its calls have ended. */
        DRAIN,
        /** The {@link ResourcePool} has evicted the connection; it is closed right after this event. */
        EVICT
    }

    /** Wraps a new channel and starts its account, which is closed together with the channel. */
    public static Connection open(Channel channel, PortConfig config, ConnectionAccount account) {
        Connection connection = new Connection(channel, config, account);
        account.start(channel.eventLoop(), () -> {
            channel.pipeline().fireUserEventTriggered(Event.EVICT);
            connection.abort();
        });
        var _ = channel.closeFuture().addListener(_ -> account.close());
        return connection;
    }

    public EventLoop eventLoop() {
        return channel.eventLoop();
    }

    public SocketAddress remoteAddress() {
        return remoteAddress(channel);
    }

    public static SocketAddress remoteAddress(Channel channel) {
        @Nullable SocketAddress address = channel.remoteAddress();
        return address == null ? UNNAMED : address;
    }

    /** Returns the TLS session, or null on a plaintext connection. */
    public @Nullable TlsSession tlsSession() {
        return channel.hasAttr(TLS_SESSION) ? channel.attr(TLS_SESSION).get() : null;
    }

    /** Records the result of the handshake, before the first request is read. */
    public void setTlsSession(TlsSession session) {
        channel.attr(TLS_SESSION).set(session);
    }

    /** Closes the socket and discards its queue, without waiting for the client to read the end of TLS. */
    public void abort() {
        ChannelHandlerContext first = channel.pipeline().firstContext();
        var _ = first == null ? channel.close() : first.close();
    }

    /** Runs a task after the event loop has polled for I/O; {@code execute} could run it before. */
    public void executeAfterPoll(Runnable task) {
        var _ = schedule(task, 0);
    }

    public Future<?> schedule(Runnable task, long delayNanos) {
        return eventLoop().schedule(task, delayNanos, TimeUnit.NANOSECONDS);
    }
}
