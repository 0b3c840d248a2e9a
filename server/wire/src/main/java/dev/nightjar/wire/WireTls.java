/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ApplicationProtocolConfig.Protocol;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectedListenerFailureBehavior;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectorFailureBehavior;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.SslContext;
import java.net.SocketAddress;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLSession;

/** The TLS configuration of a port. Called on the event loops, so implementations must not block for long. */
@FunctionalInterface
public interface WireTls {

    /**
     * Returns the context for a new connection; certificates may change between calls. The context must offer the
     * protocols of {@link #alpn()}.
     */
    SslContext context();

    /**
     * Runs the checks that may take time, after a full or resumed handshake. No request is served until the result
     * completes. If it fails, the connection is closed and {@link #onHandshakeFailed} is called.
     *
     * @return the {@linkplain TlsSession#clientName client's name}
     */
    default CompletableFuture<String> verifyClient(SSLSession session, SocketAddress client) {
        return CompletableFuture.completedFuture("");
    }

    /**
     * Called when a handshake fails, unless the client merely disconnected.
     *
     * @param serverName the SNI host name, or empty if the client sent none
     */
    default void onHandshakeFailed(SocketAddress client, String serverName, Throwable cause) {}

    /** Returns the ALPN configuration for {@code h2} and {@code http/1.1}. */
    static ApplicationProtocolConfig alpn() {
        return alpn(ApplicationProtocolNames.HTTP_2, ApplicationProtocolNames.HTTP_1_1);
    }

    /** Returns the ALPN configuration for these protocols, in order of preference. */
    static ApplicationProtocolConfig alpn(String... protocols) {
        return new ApplicationProtocolConfig(
                Protocol.ALPN, SelectorFailureBehavior.NO_ADVERTISE, SelectedListenerFailureBehavior.ACCEPT, protocols);
    }
}
