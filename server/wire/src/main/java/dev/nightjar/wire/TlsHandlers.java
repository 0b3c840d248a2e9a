/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import javax.net.ssl.SSLEngine;

/** Creates TLS handlers, with the settings in which the JDK's provider must differ from its defaults. */
public final class TlsHandlers {
    /**
     * The most data that the JDK puts in a TLS 1.3 record: 16 KiB less its padding and the content type. With Netty's
     * default of 16 KiB, the remainder has to be merged with the following data, which copies that once more.
     */
    private static final int JDK_RECORD_DATA_BYTES = 16 * 1024 - 16 - 1;

    private TlsHandlers() {}

    /** Returns the handler for an accepted connection. */
    public static SslHandler forServer(SslContext context, ByteBufAllocator alloc) {
        return configure(context, context.newHandler(alloc));
    }

    /** Returns the handler for a connection to the given host. */
    public static SslHandler forClient(SslContext context, ByteBufAllocator alloc, String host, int port) {
        return configure(context, context.newHandler(alloc, host, port));
    }

    private static SslHandler configure(SslContext context, SslHandler handler) {
        if (context instanceof JdkSslContext) {
            handler.setWrapDataSize(JDK_RECORD_DATA_BYTES);
            var _ = handler.handshakeFuture().addListener(_ -> disableRenegotiation(handler.engine()));
        }
        return handler;
    }

    /** A further handshake fails for lack of a cipher suite. The JDK's own switch would affect the whole JVM. */
    private static void disableRenegotiation(SSLEngine engine) {
        engine.setEnabledCipherSuites(new String[0]);
    }
}
