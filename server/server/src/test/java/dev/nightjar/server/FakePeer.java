/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.WireTls;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.server.WireServer.Encryption;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** A peer port that serves only HTTP handlers. */
final class FakePeer implements AutoCloseable {
    private final EventLoops loops = EventLoops.create(1);
    private final WireServer server;
    private final String scheme;

    FakePeer(HttpHandler handler, @Nullable WireTls tls) throws Exception {
        this(handler, tls, new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    }

    FakePeer(HttpHandler handler, @Nullable WireTls tls, SocketAddress address) throws Exception {
        WireServer.Builder builder = WireServer.builder(loops).http(handler);
        server = (tls == null
                        ? builder.listen(address)
                        : builder.listen(address, Encryption.REQUIRED).tls(tls))
                .start();
        scheme = tls == null ? "http" : "https";
    }

    String url() {
        return scheme + "://127.0.0.1:"
                + ((InetSocketAddress) server.addresses().getFirst()).getPort();
    }

    @Override
    public void close() {
        server.shutdown(Duration.ZERO).join();
        loops.close();
    }
}
