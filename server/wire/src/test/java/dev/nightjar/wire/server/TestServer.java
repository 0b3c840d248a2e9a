/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.WireTls;
import dev.nightjar.wire.server.WireServer.Encryption;
import dev.nightjar.wire.server.WireServer.ListenException;
import dev.nightjar.wire.testing.EchoHandlers;
import dev.nightjar.wire.testing.H2Client;
import dev.nightjar.wire.transport.PortConfig;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;

/** A server with the echo service on an ephemeral loopback port. Closing it also closes the clients it has created. */
public final class TestServer implements AutoCloseable {

    private static final InetSocketAddress ANY_PORT = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);

    public final EventLoops loops;
    public final EchoHandlers echo = new EchoHandlers();
    public final WireServer server;

    private final List<ManagedChannel> channels = new ArrayList<>();
    private final List<H2Client> clients = new ArrayList<>();

    private TestServer(EventLoops loops, UnaryOperator<WireServer.Builder> customizer) {
        this.loops = loops;
        var builder = WireServer.builder(loops).listen(ANY_PORT);
        try {
            server = customizer.apply(echo.addTo(builder)).start();
        } catch (ListenException e) {
            throw new AssertionError(e);
        }
    }

    public static TestServer open() {
        return open(builder -> builder);
    }

    public static TestServer open(UnaryOperator<WireServer.Builder> customizer) {
        return new TestServer(EventLoops.create(1), customizer);
    }

    /** Starts a server with TLS. */
    public static TestServer open(Encryption encryption, WireTls tls, UnaryOperator<WireServer.Builder> customizer) {
        return open(
                builder -> customizer.apply(builder.listen(ANY_PORT, encryption).tls(tls)));
    }

    public static TestServer openOn(EventLoops loops, UnaryOperator<WireServer.Builder> customizer) {
        return new TestServer(loops, customizer);
    }

    /** Starts a server with lowered internal limits. */
    public static TestServer open(PortConfig.Tuning tuning, UnaryOperator<WireServer.Builder> customizer) {
        return open(builder -> customizer.apply(builder.tuning(tuning)));
    }

    public InetSocketAddress address() {
        return (InetSocketAddress) server.addresses().getFirst();
    }

    public ManagedChannel channel() {
        return channel(builder -> builder);
    }

    public ManagedChannel channel(UnaryOperator<NettyChannelBuilder> customizer) {
        ManagedChannel channel = customizer
                .apply(NettyChannelBuilder.forAddress(address()).usePlaintext())
                .build();
        channels.add(channel);
        return channel;
    }

    /** Connects a frame-level HTTP/2 client. */
    public H2Client rawClient() throws IOException {
        var client = new H2Client(address());
        clients.add(client);
        return client;
    }

    @Override
    public void close() throws IOException {
        for (ManagedChannel channel : channels) {
            channel.shutdownNow();
        }
        for (H2Client client : clients) {
            client.close();
        }
        server.shutdown(Duration.ZERO).orTimeout(60, TimeUnit.SECONDS).join();
        loops.close();
    }
}
