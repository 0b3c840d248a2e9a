/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import dev.nightjar.wire.Drain;
import dev.nightjar.wire.Http1Connection;
import dev.nightjar.wire.Peers;
import dev.nightjar.wire.PendingHandshakes;
import dev.nightjar.wire.PortConfig;
import dev.nightjar.wire.ServerConnectionBuilder;
import dev.nightjar.wire.WireTls;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.ssl.AbstractSniHandler;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.ApplicationProtocolNegotiationHandler;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Puts TLS before a connection, and behind it the protocol that client and server agreed on; owned by the connection's
 * loop.
 *
 * <p>TLS itself, which takes some memory, begins when the client's first message, the ClientHello, is there as a whole.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class TlsGate extends ApplicationProtocolNegotiationHandler {

    private static final Logger LOG = LoggerFactory.getLogger(TlsGate.class);

    /** Real ones have a kilobyte or two. */
    private static final int MAX_CLIENT_HELLO_BYTES = 16 << 10;

    /** Estimated memory of a TLS engine with its buffers. */
    private static final int TLS_BYTES = 48 << 10;

    private final PortConfig config;
    private final WireTls tls;
    private final PendingHandshakes newcomers;
    private String serverName = "";
    private boolean handshakeFailed;

    private TlsGate(PortConfig config, WireTls tls, PendingHandshakes newcomers) {
        super(ApplicationProtocolNames.HTTP_1_1);
        this.config = config;
        this.tls = tls;
        this.newcomers = newcomers;
    }

    /** Begins a handshake. The connection stays a newcomer until it is done. */
    static void addTo(Channel channel, PortConfig config, WireTls tls, PendingHandshakes newcomers) {
        if (!config.account(channel).chargeConnection(TLS_BYTES)) {
            channel.close();
            return;
        }
        TlsGate gate = new TlsGate(config, tls, newcomers);
        channel.pipeline().addLast(gate.new ClientHello()).addLast(gate);
    }

    /** Waits for the client's first message and notes which server it asks for. */
    private final class ClientHello extends AbstractSniHandler<SslHandler> {
        ClientHello() {
            super(MAX_CLIENT_HELLO_BYTES, 0); // newcomers have a limit of their own for the time
        }

        @Override
        protected Future<SslHandler> lookup(ChannelHandlerContext ctx, @Nullable String hostname) {
            serverName = hostname == null ? "" : hostname;
            SslHandler handler = tls.handler(ctx.alloc(), Peers.remoteAddress(ctx.channel()));
            handler.setHandshakeTimeoutMillis(0);
            return ctx.executor().newSucceededFuture(handler);
        }

        @Override
        protected void onLookupComplete(
                ChannelHandlerContext ctx, @Nullable String hostname, Future<SslHandler> handler) {
            ctx.pipeline().replace(this, Peers.TLS, handler.getNow());
        }
    }

    @Override
    protected void configurePipeline(ChannelHandlerContext ctx, String protocol) {
        newcomers.remove(ctx.channel());
        if (protocol.equals(ApplicationProtocolNames.HTTP_2)) {
            ctx.pipeline().addLast(ServerConnectionBuilder.build(config));
        } else {
            Http1Connection.addTo(ctx.pipeline(), config);
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
        if (event == Drain.INSTANCE) {
            ctx.close();
        } else if (event instanceof SslHandshakeCompletionEvent done && !done.isSuccess()) {
            failed(ctx, done.cause());
        } else {
            super.userEventTriggered(ctx, event);
        }
    }

    private void failed(ChannelHandlerContext ctx, Throwable cause) {
        handshakeFailed = true;
        if (cause instanceof IOException && !(cause instanceof SSLException)) {
            LOG.debug("connection {} ended within the handshake", ctx.channel(), cause);
        } else {
            tls.refused(Peers.remoteAddress(ctx.channel()), serverName, cause);
        }
        ctx.close();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        // A failed handshake is told already; and if the client speaks no TLS, the exception may show what it sent:
        // perhaps a password.
        if (!handshakeFailed) {
            LOG.debug("connection {} broke before its protocol was agreed on", ctx.channel(), cause);
        }
        ctx.close();
    }
}
