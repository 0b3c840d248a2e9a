/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.outbound;

import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.TlsHandlers;
import dev.nightjar.wire.outbound.Connector.Resolver;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.EventLoop;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.ssl.SslContext;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** A minimal HTTP/1.1 client for requests without a body, with one connection per request. Thread-safe. */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
public final class SimpleHttpClient {
    private final EventLoops loops;
    private final Resolver resolver;
    private final int maxBodyBytes;

    /** A complete response, with the body decoded as UTF-8. */
    public record Response(int status, HttpHeaders headers, String body) {}

    /**
     * @param dnsExecutor runs blocking DNS lookups
     * @param maxBodyBytes the maximum size of the body of a response, and of its headers
     */
    public SimpleHttpClient(EventLoops loops, Executor dnsExecutor, int maxBodyBytes) {
        this.loops = loops;
        this.resolver = new Resolver(dnsExecutor);
        this.maxBodyBytes = maxBodyBytes;
    }

    /**
     * Sends a GET request. There is no timeout; completing the returned future closes the connection.
     *
     * @param address may be unresolved
     * @param tls null for plaintext
     * @param path starts with a slash
     */
    public CompletableFuture<Response> get(SocketAddress address, @Nullable SslContext tls, String path) {
        return send(HttpMethod.GET, address, tls, path);
    }

    /** Like {@link #get}, with any method. */
    public CompletableFuture<Response> send(
            HttpMethod method, SocketAddress address, @Nullable SslContext tls, String path) {
        HttpRequest request = newRequest(method, path);
        request.headers().set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
        return exchange(loops.all().getFirst(), new Destination(address), tls, request, null);
    }

    /**
     * Asks the server to switch to another protocol. There is no timeout; completing the returned future closes the
     * connection, unless the server has agreed.
     *
     * @param tls null for plaintext
     * @param headers must include {@code Upgrade}
     * @param handler takes over the connection if the server agrees; the response then has status 101
     * @return completes on {@code eventLoop}, which the connection runs on
     */
    public CompletableFuture<Response> upgrade(
            EventLoop eventLoop,
            Destination destination,
            @Nullable SslContext tls,
            String path,
            Map<String, String> headers,
            ChannelHandler handler) {
        HttpRequest request = newRequest(HttpMethod.GET, path);
        request.headers().set(HttpHeaderNames.CONNECTION, HttpHeaderValues.UPGRADE);
        headers.forEach(request.headers()::set);
        return exchange(eventLoop, destination, tls, request, handler);
    }

    private static HttpRequest newRequest(HttpMethod method, String path) {
        return new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, method, path, Unpooled.EMPTY_BUFFER);
    }

    private CompletableFuture<Response> exchange(
            EventLoop eventLoop,
            Destination destination,
            @Nullable SslContext tls,
            HttpRequest request,
            @Nullable ChannelHandler successor) {
        String host = destination.host();
        int port = destination.port();
        request.headers().set(HttpHeaderNames.HOST, (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port);
        var result = new CompletableFuture<Response>();
        var responseHandler = new ResponseHandler(result, tls != null, successor);
        Future<Channel> connectFuture = Connector.connect(loops, eventLoop, resolver, destination, connected -> {
            if (!connected.isSuccess()) {
                result.completeExceptionally(connected.cause());
                return;
            }
            Channel channel = connected.getNow();
            channel.pipeline()
                    .addLast(
                            new HttpClientCodec(new HttpDecoderConfig().setMaxHeaderSize(maxBodyBytes), false, false),
                            new HttpObjectAggregator(maxBodyBytes),
                            responseHandler);
            if (tls != null) {
                channel.pipeline().addFirst(TlsHandlers.forClient(tls, channel.alloc(), host, port));
            }
            channel.writeAndFlush(request).addListener(ChannelFutureListener.FIRE_EXCEPTION_ON_FAILURE);
        });
        result.whenComplete((_, _) -> {
            if (!responseHandler.switched) {
                Connector.abort(connectFuture);
            }
        });
        return result;
    }

    private static final class ResponseHandler extends SimpleChannelInboundHandler<FullHttpResponse> {
        private final CompletableFuture<Response> result;
        private final boolean secure;
        private final @Nullable ChannelHandler successor;
        private volatile boolean switched;

        ResponseHandler(CompletableFuture<Response> result, boolean secure, @Nullable ChannelHandler successor) {
            this.result = result;
            this.secure = secure;
            this.successor = successor;
        }

        @Override
        protected void channelRead0(ChannelHandlerContext ctx, FullHttpResponse response) {
            if (successor != null && response.status().equals(HttpResponseStatus.SWITCHING_PROTOCOLS)) {
                switched = true;
                ChannelPipeline pipeline = ctx.pipeline();
                pipeline.replace(this, null, successor);
                pipeline.remove(HttpObjectAggregator.class);
                pipeline.remove(HttpClientCodec.class); // passes on the bytes after the response
            }
            result.complete(new Response(
                    response.status().code(),
                    response.headers(),
                    response.content().toString(StandardCharsets.UTF_8)));
        }

        @Override
        public void channelInactive(ChannelHandlerContext ctx) {
            // A peer verifies the names in a certificate after the handshake, when it can no longer send an alert.
            String hint = secure ? "; if the peer has rejected this member's certificate, the peer's log says why" : "";
            result.completeExceptionally(new IOException("the connection was closed without a response" + hint));
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            result.completeExceptionally(cause);
        }
    }
}
