/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.client;

import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.Peers;
import dev.nightjar.wire.grpc.GrpcHeaders;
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
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Opens long-lived gRPC calls to other servers. Each has a connection of its own, so that the bytes of one never hold
 * up another. Immutable.
 */
@SuppressWarnings("FutureReturnValueIgnored") // whether a connection comes about is told to the call's listener
public final class StreamClient {

    /** What may lie between the flow control and the socket: much enough to keep a fast network busy. */
    private static final WriteBufferWaterMark WRITES = new WriteBufferWaterMark(64 * 1024, 512 * 1024);

    private final EventLoops loops;
    private final Lookups lookups;
    private final Limits limits;

    /**
     * @param maxMessageBytes largest message that is taken
     * @param openTimeout how long it may take until the server has accepted a call
     * @param pingInterval the server is pinged this often, and given up if nothing comes from one time to the next
     */
    public record Limits(int maxMessageBytes, Duration openTimeout, Duration pingInterval) {}

    /**
     * Whom to call.
     *
     * @param address unresolved, if there is only a name
     * @param fullMethod {@code package.Service/Name}
     * @param tls null for plaintext; it must offer {@code h2}, as {@code WireTls.alpn} does
     * @param attempt counts earlier failures, so that each address of a name gets its turn to be tried first
     * @param fallback is tried after the addresses of a name, also if the name does not resolve
     */
    public record Target(
            SocketAddress address,
            String fullMethod,
            @Nullable SslContext tls,
            int attempt,
            @Nullable InetAddress fallback) {

        /** A first attempt. */
        public Target(SocketAddress address, String fullMethod, @Nullable SslContext tls) {
            this(address, fullMethod, tls, 0, null);
        }

        /** The server's name, for its certificate. */
        private String host() {
            return address instanceof InetSocketAddress inet ? inet.getHostString() : "localhost";
        }

        private int port() {
            return address instanceof InetSocketAddress inet ? inet.getPort() : 0;
        }
    }

    /** @param lookups runs the search for the addresses of host names, which blocks */
    public StreamClient(EventLoops loops, Executor lookups, Limits limits) {
        this.loops = loops;
        this.lookups = new Lookups(lookups);
        this.limits = limits;
    }

    /**
     * Begins a call. What is sent before the connection is there waits for it.
     *
     * @param loop owns the call; this method is called on it
     */
    public ClientStream open(
            EventLoop loop, Target target, Map<String, String> headers, ClientStream.Listener listener) {
        ClientConnection connection = ClientConnection.create(limits, request(target, headers), listener);
        Future<Channel> connecting = Connector.connect(
                loops, loop, lookups, new Connector.Destination(target.address(), target.attempt(), target.fallback()));
        connection.uses(connecting);
        connecting.addListener(connected -> {
            if (connected.isSuccess()) {
                prepare(connecting.getNow(), target, connection);
            } else {
                connection.broke(connected.cause());
            }
        });
        loop.schedule(connection::openingIsOver, limits.openTimeout().toNanos(), TimeUnit.NANOSECONDS);
        return connection;
    }

    private static Http2Headers request(Target target, Map<String, String> headers) {
        Http2Headers request = new DefaultHttp2Headers()
                .method(GrpcHeaders.POST)
                .scheme(target.tls() == null ? "http" : "https")
                .authority(target.host() + ":" + target.port())
                .path("/" + target.fullMethod())
                .set(GrpcHeaders.CONTENT_TYPE, GrpcHeaders.GRPC)
                .set("te", "trailers");
        headers.forEach(request::set);
        return request;
    }

    private static void prepare(Channel channel, Target target, ClientConnection connection) {
        channel.config().setWriteBufferWaterMark(WRITES);
        SslContext tls = target.tls();
        if (tls == null) {
            channel.pipeline().addLast(connection);
            return;
        }
        SslHandler handler = tls.newHandler(channel.alloc(), target.host(), target.port());
        handler.setHandshakeTimeoutMillis(0); // there is a limit for all of the opening
        // Adding the TLS handler starts the handshake, so the handler for its outcome has to be there first.
        channel.pipeline().addLast(new Agreement(connection)).addFirst(Peers.TLS, handler);
    }

    /** Waits until both ends have agreed on HTTP/2. */
    private static final class Agreement extends ApplicationProtocolNegotiationHandler {
        private final ClientConnection connection;

        Agreement(ClientConnection connection) {
            super(ApplicationProtocolNames.HTTP_1_1);
            this.connection = connection;
        }

        @Override
        protected void configurePipeline(ChannelHandlerContext ctx, String protocol) {
            if (protocol.equals(ApplicationProtocolNames.HTTP_2)) {
                ctx.pipeline().addLast(connection);
            } else {
                connection.end(Status.UNAVAILABLE.withDescription("the server speaks no HTTP/2"));
            }
        }

        @Override
        protected void handshakeFailure(ChannelHandlerContext ctx, Throwable cause) {
            connection.broke(cause);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            connection.broke(cause);
        }
    }
}
