/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.outbound;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * The server to connect to.
 *
 * @param address may be unresolved
 * @param rotation selects which of the resolved addresses is tried first
 * @param fallback tried after the resolved addresses, or if the name does not resolve
 */
public record Destination(
        SocketAddress address, int rotation, @Nullable InetAddress fallback) {
    /** Creates the destination of a first attempt, without a fallback address. */
    public Destination(SocketAddress address) {
        this(address, 0, null);
    }

    /** Returns the name that the server's certificate must match. */
    String host() {
        return address instanceof InetSocketAddress inet ? inet.getHostString() : "localhost";
    }

    int port() {
        return address instanceof InetSocketAddress inet ? inet.getPort() : 0;
    }
}
