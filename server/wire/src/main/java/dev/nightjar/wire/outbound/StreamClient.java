/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.outbound;

import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.TlsHandlers;
import dev.nightjar.wire.grpc.GrpcHeaders;
import dev.nightjar.wire.outbound.Connector.Resolver;
import io.grpc.Status;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.EventLoop;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.ApplicationProtocolNegotiationHandler;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.Future;
import java.net.InetAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Opens long-lived gRPC calls to other servers. Each call has its own connection, which avoids head-of-line blocking
 * between calls. Thread-safe.
 */
@SuppressWarnings("FutureReturnValueIgnored") // connection failures are reported to the call's listener
public final class StreamClient {

    /** A call fails when nothing has been received for at most this many ping intervals. */
    public static final int KEEPALIVE_INTERVALS = 5;

    /** Buffers enough between the flow controller and the socket to saturate a fast network. */
    private static final WriteBufferWaterMark WRITE_WATER_MARK = new WriteBufferWaterMark(64 * 1024, 512 * 1024);

    private final EventLoops loops;
    private final Resolver resolver;
    private final Limits limits;

    /**
     * @param maxMessageBytes the maximum size of an inbound message
     * @param openTimeout the time allowed for connecting and receiving the server's first HTTP/2 frame
     * @param pingInterval the interval between pings
     */
    public record Limits(int maxMessageBytes, Duration openTimeout, Duration pingInterval) {}

    /**
     * The server and the method to call.
     *
     * @param address may be unresolved
     * @param fullMethod {@code package.Service/Name}
     * @param tls null for plaintext; must offer {@code h2}, as {@code WireTls.alpn} does
     * @param attempt the number of earlier failures, which rotates the order of the resolved addresses
     * @param fallback tried after the resolved addresses, or if the name does not resolve
     */
    public record Target(
            SocketAddress address,
            String fullMethod,
            @Nullable SslContext tls,
            int attempt,
            @Nullable InetAddress fallback) {

        /** Creates the target for a first attempt, without a fallback address. */
        public Target(SocketAddress address, String fullMethod, @Nullable SslContext tls) {
            this(address, fullMethod, tls, 0, null);
        }

        private Connector.Destination destination() {
            return new Connector.Destination(address, attempt, fallback);
        }
    }

    /** @param dnsExecutor runs blocking DNS lookups */
    public StreamClient(EventLoops loops, Executor dnsExecutor, Limits limits) {
        this.loops = loops;
        this.resolver = new Resolver(dnsExecutor);
        this.limits = limits;
    }

    /**
     * Starts a call. Messages sent before the connection is established are queued.
     *
     * @param eventLoop the event loop of the call, on which this method must be called
     */
    public ClientStream open(
            EventLoop eventLoop, Target target, Map<String, String> headers, ClientStream.Listener listener) {
        Http2ClientHandler connection = Http2ClientHandler.create(limits, requestHeaders(target, headers), listener);
        Future<Channel> connectFuture =
                Connector.connect(loops, eventLoop, resolver, target.destination(), connected -> {
                    if (connected.isSuccess()) {
                        initChannel(connected.getNow(), target, connection);
                    } else {
                        connection.onFailure(connected.cause());
                    }
                });
        connection.setConnectFuture(connectFuture);
        eventLoop.schedule(connection::onOpenTimeout, limits.openTimeout().toNanos(), TimeUnit.NANOSECONDS);
        return connection;
    }

    private static Http2Headers requestHeaders(Target target, Map<String, String> headers) {
        Http2Headers requestHeaders = new DefaultHttp2Headers()
                .method(GrpcHeaders.POST)
                .scheme(target.tls() == null ? "http" : "https")
                .authority(
                        target.destination().host() + ":" + target.destination().port())
                .path("/" + target.fullMethod())
                .set(GrpcHeaders.CONTENT_TYPE, GrpcHeaders.GRPC)
                .set("te", "trailers");
        headers.forEach(requestHeaders::set);
        return requestHeaders;
    }

    private static void initChannel(Channel channel, Target target, Http2ClientHandler connection) {
        channel.config().setWriteBufferWaterMark(WRITE_WATER_MARK);
        SslContext tls = target.tls();
        if (tls == null) {
            channel.pipeline().addLast(connection);
            return;
        }
        SslHandler handler = TlsHandlers.forClient(
                tls,
                channel.alloc(),
                target.destination().host(),
                target.destination().port());
        handler.setHandshakeTimeoutMillis(0); // the open timeout applies instead
        // Adding the TLS handler starts the handshake, so the ALPN handler must be added first.
        channel.pipeline().addLast(new AlpnHandler(connection)).addFirst(handler);
    }

    /** Installs the HTTP/2 handler once ALPN has selected {@code h2}. */
    private static final class AlpnHandler extends ApplicationProtocolNegotiationHandler {
        private final Http2ClientHandler connection;

        AlpnHandler(Http2ClientHandler connection) {
            super(ApplicationProtocolNames.HTTP_1_1);
            this.connection = connection;
        }

        @Override
        protected void configurePipeline(ChannelHandlerContext ctx, String protocol) {
            if (protocol.equals(ApplicationProtocolNames.HTTP_2)) {
                ctx.pipeline().addLast(connection);
            } else {
                connection.closeWith(Status.UNAVAILABLE.withDescription("the server does not support HTTP/2"));
            }
        }

        @Override
        protected void handshakeFailure(ChannelHandlerContext ctx, Throwable cause) {
            connection.onFailure(cause);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            connection.onFailure(cause);
        }
    }
}
