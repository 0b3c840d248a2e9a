/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.client;

import dev.nightjar.wire.EventLoops;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.ssl.SslContext;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** Asks other servers for pages, over HTTP/1.1 and a connection for each. Immutable; any thread. */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write or close ends the connection, which is told elsewhere
public final class PageClient {
    private final EventLoops loops;
    private final Lookups lookups;
    private final int mostBytes;

    /** What a server has answered. */
    public record Page(int status, HttpHeaders headers, String body) {}

    /**
     * @param lookups runs the search for the addresses of host names, which blocks
     * @param mostBytes longest page that is taken
     */
    public PageClient(EventLoops loops, Executor lookups, int mostBytes) {
        this.loops = loops;
        this.lookups = new Lookups(lookups);
        this.mostBytes = mostBytes;
    }

    /**
     * Asks for a page. Whoever has waited long enough completes the future, which ends the connection.
     *
     * @param address unresolved, if there is only a name
     * @param tls null for plaintext
     * @param path begins with a slash
     */
    public CompletableFuture<Page> get(SocketAddress address, @Nullable SslContext tls, String path) {
        String host = address instanceof InetSocketAddress inet ? inet.getHostString() : "localhost";
        int port = address instanceof InetSocketAddress inet ? inet.getPort() : 0;
        var request = new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, path, Unpooled.EMPTY_BUFFER);
        request.headers()
                .set(HttpHeaderNames.HOST, (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port)
                .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
        var page = new CompletableFuture<Page>();
        Future<Channel> connecting =
                Connector.connect(loops, loops.all().getFirst(), lookups, new Connector.Destination(address, 0, null));
        connecting.addListener(connected -> {
            if (!connected.isSuccess()) {
                page.completeExceptionally(connected.cause());
                return;
            }
            Channel channel = connecting.getNow();
            channel.pipeline().addLast(new HttpClientCodec(), new HttpObjectAggregator(mostBytes), new Answer(page));
            if (tls != null) {
                channel.pipeline().addFirst(tls.newHandler(channel.alloc(), host, port));
            }
            channel.writeAndFlush(request).addListener(ChannelFutureListener.FIRE_EXCEPTION_ON_FAILURE);
        });
        page.whenComplete((_, _) -> Connector.abort(connecting));
        return page;
    }

    /** Waits for the response. */
    private static final class Answer extends SimpleChannelInboundHandler<FullHttpResponse> {
        private final CompletableFuture<Page> page;

        Answer(CompletableFuture<Page> page) {
            this.page = page;
        }

        @Override
        protected void channelRead0(ChannelHandlerContext ctx, FullHttpResponse response) {
            page.complete(new Page(
                    response.status().code(),
                    response.headers(),
                    response.content().toString(StandardCharsets.UTF_8)));
        }

        @Override
        public void channelInactive(ChannelHandlerContext ctx) {
            page.completeExceptionally(new IOException("the connection was closed without an answer"));
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            page.completeExceptionally(cause);
        }
    }
}
