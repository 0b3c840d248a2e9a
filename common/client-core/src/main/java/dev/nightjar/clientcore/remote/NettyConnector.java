/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.base.Endpoint;
import dev.nightjar.clientcore.CallbackThreads;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.net.InetAddress;
import java.util.concurrent.TimeUnit;

/** Creates TCP connections that share one event loop. Thread-safe. */
public final class NettyConnector implements Connector {
    private final MemberConnection.Settings settings;
    private final CallbackThreads threads;

    @GuardedBy("this")
    private EventLoopGroup eventLoop = newEventLoop();

    @GuardedBy("this")
    private boolean closed;

    public NettyConnector(MemberConnection.Settings given, CallbackThreads threads) {
        this.threads = threads;
        settings = new MemberConnection.Settings(
                given.tls(),
                given.serverName(),
                given.credentials(),
                given.channel()
                        .andThen(builder ->
                                builder.eventLoopGroup(liveEventLoop()).channelFactory(NioSocketChannel::new)));
    }

    private static EventLoopGroup newEventLoop() {
        return new MultiThreadIoEventLoopGroup(
                1, new DefaultThreadFactory("nightjar-client", true), NioIoHandler.newFactory());
    }

    /** An {@link OutOfMemoryError} can end the loop's thread. Its connections then fail their health checks. */
    private synchronized EventLoopGroup liveEventLoop() {
        if (!closed && eventLoop.isShuttingDown()) {
            eventLoop = newEventLoop();
        }
        return eventLoop;
    }

    @Override
    public MemberConnection connect(Endpoint endpoint, InetAddress address, Runnable onTrouble) {
        return new MemberConnection(endpoint, address, settings, threads, onTrouble);
    }

    @Override
    public synchronized void close() {
        closed = true;
        var unused = eventLoop.shutdownGracefully(100, 2000, TimeUnit.MILLISECONDS);
    }
}
