/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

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
    private final EventLoopGroup eventLoop = new MultiThreadIoEventLoopGroup(
            1, new DefaultThreadFactory("nightjar-client", true), NioIoHandler.newFactory());
    private final MemberConnection.Settings settings;
    private final CallbackThreads threads;

    public NettyConnector(MemberConnection.Settings given, CallbackThreads threads) {
        this.threads = threads;
        settings = new MemberConnection.Settings(
                given.tls(),
                given.serverName(),
                given.credentials(),
                given.channel()
                        .andThen(builder -> builder.eventLoopGroup(eventLoop).channelFactory(NioSocketChannel::new)));
    }

    @Override
    public MemberConnection connect(Endpoint endpoint, InetAddress address, Runnable onTrouble) {
        return new MemberConnection(endpoint, address, settings, threads, onTrouble);
    }

    @Override
    public void close() {
        var unused = eventLoop.shutdownGracefully(100, 2000, TimeUnit.MILLISECONDS);
    }
}
