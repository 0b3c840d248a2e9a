/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import dev.nightjar.base.Supervisor;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.UpgradeHandler;
import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.WireTls;
import dev.nightjar.wire.grpc.GrpcRouter;
import dev.nightjar.wire.http2.Http2ServerHandler;
import dev.nightjar.wire.memory.ConnectionAccount;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.transport.AbstractHttpExchange;
import dev.nightjar.wire.transport.Connection;
import dev.nightjar.wire.transport.PortConfig;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.channel.ServerChannelRecvByteBufAllocator;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.util.AttributeKey;
import io.netty.util.concurrent.ImmediateEventExecutor;
import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardSocketOptions;
import java.nio.channels.ServerSocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A server for gRPC, HTTP/2, HTTP/1.1 and WebSocket on one or more addresses, in plaintext or over TLS. Thread-safe,
 * but starting and stopping block and must not be done on an event loop.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
public final class WireServer {

    private static final Logger LOG = LoggerFactory.getLogger(WireServer.class);

    /** Large enough for a burst of reconnects. */
    private static final int ACCEPT_BACKLOG = 4096;

    /**
     * Connections to accept in one iteration of the event loop. With epoll, Netty would accept only one, so the last of
     * N new clients would wait for N iterations while the first clients keep the event loop busy.
     */
    private static final int MAX_ACCEPTS_PER_POLL = 64;

    /** The high mark fits one write round of an HTTP/2 connection, so that it needs only one system call. */
    private static final WriteBufferWaterMark WRITE_WATER_MARK =
            new WriteBufferWaterMark(Http2ServerHandler.WRITE_QUOTA_BYTES / 8, Http2ServerHandler.WRITE_QUOTA_BYTES);

    /** The minimum fits several small requests with their control frames, so that few reads are cut short. */
    private static final RecvByteBufAllocator READ_ALLOCATOR = new AdaptiveRecvByteBufAllocator(1024, 2048, 64 * 1024);

    private static final AttributeKey<ConnectionAccount> ACCOUNT = AttributeKey.valueOf(WireServer.class, "account");

    private final EventLoops loops;
    private final PortConfig config;
    private final GrpcRouter router;
    private final @Nullable WireTls tls;
    private final boolean reusePort;
    private final List<Channel> listeners = new ArrayList<>();
    private final List<SocketAddress> addresses = new ArrayList<>();
    private final ChannelGroup connections = new DefaultChannelGroup(ImmediateEventExecutor.INSTANCE, true);
    private final ResourcePool pool;
    private final AtomicBoolean listening = new AtomicBoolean(true);
    private volatile boolean draining;

    private WireServer(
            EventLoops loops,
            PortConfig config,
            GrpcRouter router,
            @Nullable WireTls tls,
            boolean reusePort,
            ResourcePool pool) {
        this.pool = pool;
        this.loops = loops;
        this.config = config;
        this.router = router;
        this.tls = tls;
        this.reusePort = reusePort;
    }

    /** Returns a builder for a server that runs on {@code loops}. */
    public static Builder builder(EventLoops loops) {
        return new Builder(loops);
    }

    /** Returns the bound addresses in the order they were added, with ephemeral ports resolved. */
    public List<SocketAddress> addresses() {
        return List.copyOf(addresses);
    }

    /** Stops accepting connections; open connections are unaffected. Idempotent. */
    public void stopListening() {
        if (!listening.compareAndSet(true, false)) {
            return;
        }
        for (Channel listener : listeners) {
            Supervisor.current().await(listener.close());
        }
        for (SocketAddress address : addresses) {
            if (address instanceof DomainSocketAddress unix) {
                removeSocketFile(unix);
            }
        }
    }

    /**
     * Stops accepting connections and drains the open ones.
     *
     * @param grace how long calls may continue before their connections are closed
     * @return a future that completes when the last connection is closed
     */
    public CompletableFuture<Void> shutdown(Duration grace) {
        stopListening();
        draining = true;
        for (Channel channel : connections) {
            channel.pipeline().fireUserEventTriggered(Connection.Event.DRAIN);
        }
        Runnable closeAll = connections::close;
        var deadline = loops.all().getFirst().schedule(closeAll, grace.toMillis(), TimeUnit.MILLISECONDS);
        var closed = new CompletableFuture<Void>();
        connections.newCloseFuture().addListener(_ -> closed.complete(null));
        return closed.thenRun(() -> deadline.cancel(false));
    }

    /**
     * Checks that a TCP address can currently be bound. Unix domain sockets and unresolved addresses are not checked.
     *
     * @throws ListenException if the address cannot be bound
     */
    public static void checkBindable(SocketAddress address) throws ListenException {
        if (address instanceof InetSocketAddress inet && !inet.isUnresolved()) {
            try (ServerSocketChannel socket = ServerSocketChannel.open()) {
                socket.setOption(StandardSocketOptions.SO_REUSEADDR, true).bind(inet);
            } catch (IOException e) {
                throw new ListenException(address, e);
            }
        }
    }

    private void listen(SocketAddress address, Encryption encryption) throws ListenException {
        if (address instanceof InetSocketAddress inet && inet.isUnresolved()) {
            throw new ListenException(address, new IOException("no such host"));
        }
        if (address instanceof DomainSocketAddress unix) {
            removeSocketFile(unix);
        }
        ChannelFuture bound = loops.newServerBootstrap(address, reusePort)
                .option(ChannelOption.SO_BACKLOG, ACCEPT_BACKLOG)
                .option(
                        ChannelOption.RECVBUF_ALLOCATOR,
                        new ServerChannelRecvByteBufAllocator()
                                .respectMaybeMoreData(false)
                                .maxMessagesPerRead(MAX_ACCEPTS_PER_POLL))
                .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, WRITE_WATER_MARK)
                .childOption(ChannelOption.RECVBUF_ALLOCATOR, READ_ALLOCATOR)
                .handler(new Acceptor(address))
                .childHandler(new ChannelInitializer<>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        accept(channel, encryption);
                    }
                })
                .bind()
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            throw new ListenException(address, bound.cause());
        }
        listeners.add(bound.channel());
        addresses.add(address instanceof InetSocketAddress ? bound.channel().localAddress() : address);
    }

    /** Charges each accepted socket, and leaves further ones in the kernel's backlog while the pool has no space. */
    private final class Acceptor extends ChannelInboundHandlerAdapter {
        private final ConnectionAccount listenerAccount;

        Acceptor(SocketAddress address) {
            listenerAccount = pool.open(address);
        }

        @Override
        public void channelRead(ChannelHandlerContext ctx, Object message) {
            Channel accepted = (Channel) message;
            ConnectionAccount account = pool.open(Connection.remoteAddress(accepted));
            account.onAccepted();
            accepted.attr(ACCOUNT).set(account);
            updateAutoRead(ctx.channel());
            ctx.fireChannelRead(accepted);
        }

        private void updateAutoRead(Channel listener) {
            if (listener.isOpen()) {
                Runnable retry = () -> updateAutoRead(listener);
                listener.config().setAutoRead(listenerAccount.canAccept(listener.eventLoop(), retry));
            }
        }

        @Override
        public void handlerRemoved(ChannelHandlerContext ctx) {
            listenerAccount.close();
        }
    }

    /** Sets up a new connection. Runs on its event loop. */
    private void accept(Channel channel, Encryption encryption) {
        Connection connection =
                Connection.open(channel, config, channel.attr(ACCOUNT).getAndSet(null));
        if (tryRegister(channel)) {
            channel.pipeline().addLast(new ProtocolNegotiator(connection, router, encryption, tls));
        } else {
            channel.close();
        }
    }

    /** Returns false if the server is shutting down. */
    private boolean tryRegister(Channel channel) {

        config.observer().connectionCountChanged(1);
        channel.closeFuture().addListener(_ -> config.observer().connectionCountChanged(-1));
        connections.add(channel);
        return !draining; // checked last, so that a concurrent shutdown cannot miss the channel
    }

    /** Removes the file of a Unix domain socket, which outlives its process and would make the next bind fail. */
    private static void removeSocketFile(DomainSocketAddress address) {
        Path file = Path.of(address.path());
        try {
            if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)
                    && Files.readAttributes(file, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS)
                            .isOther()) {
                Files.deleteIfExists(file);
            }
        } catch (IOException e) {
            LOG.warn("failed to remove socket file {}", file, e);
        }
    }

    /** Builds and starts a server. Not thread-safe. */
    public static final class Builder {

        private static final HttpHandler NOT_FOUND = exchange -> exchange.respond(
                404,
                AbstractHttpExchange.PLAIN_TEXT,
                "404 page not found\n".getBytes(StandardCharsets.US_ASCII),
                Map.of());

        private final EventLoops loops;
        private final Map<SocketAddress, Encryption> listen = new LinkedHashMap<>();
        private final Map<String, RawHandler> methods = new HashMap<>();
        private final Map<String, UpgradeHandler> upgrades = new HashMap<>();
        private HttpHandler http = NOT_FOUND;
        private WireLimits limits = WireLimits.defaults();
        private WireObserver observer = new WireObserver() {};
        private PortConfig.@Nullable Tuning tuning;
        private @Nullable WireTls tls;
        private ResourcePool pool = ResourcePool.unlimited();
        private boolean reusePort;
        private boolean tlsPingPolicy = true;

        private Builder(EventLoops loops) {
            this.loops = loops;
        }

        /** Adds a plaintext listen address. */
        public Builder listen(SocketAddress address) {
            return listen(address, Encryption.NONE);
        }

        /**
         * Adds a listen address, or changes its encryption.
         *
         * @param address an {@link InetSocketAddress}, where port 0 selects an ephemeral port, or a
         *     {@link DomainSocketAddress}, where a stale socket file is replaced
         */
        public Builder listen(SocketAddress address, Encryption encryption) {
            if (!(address instanceof InetSocketAddress) && !(address instanceof DomainSocketAddress)) {
                throw new IllegalArgumentException("unsupported listen address: " + address);
            }
            listen.put(address, encryption);
            return this;
        }

        /**
         * Registers the handler of a gRPC method.
         *
         * @param fullMethod {@code package.Service/Name}
         * @throws IllegalArgumentException if the method is already registered
         */
        public Builder addMethod(String fullMethod, RawHandler handler) {
            if (methods.putIfAbsent(fullMethod, handler) != null) {
                throw new IllegalArgumentException("method already registered: " + fullMethod);
            }
            return this;
        }

        /** Sets the handler for HTTP/1.1 requests whose {@code Upgrade} header is {@code protocol}. */
        public Builder upgrade(String protocol, UpgradeHandler handler) {
            upgrades.put(protocol, handler);
            return this;
        }

        /** Sets the handler for requests that are not gRPC. The default responds with 404. */
        public Builder http(HttpHandler handler) {
            http = handler;
            return this;
        }

        /** Sets the limits. The default is {@link WireLimits#defaults()}. */
        public Builder limits(WireLimits value) {
            limits = value;
            return this;
        }

        /** Sets the memory and descriptors, which other servers may share. The default is unlimited. */
        public Builder pool(ResourcePool shared) {
            pool = shared;
            return this;
        }

        /** Sets the observer for metrics. */
        public Builder observer(WireObserver value) {
            observer = value;
            return this;
        }

        /** Sets the TLS configuration, which is required unless all addresses are plaintext. */
        public Builder tls(WireTls value) {
            tls = value;
            return this;
        }

        /** Sets {@code SO_REUSEPORT}, which lets several processes share a port. */
        public Builder reusePort(boolean value) {
            reusePort = value;
            return this;
        }

        /**
         * Sets whether gRPC's keepalive policy applies to TLS connections, which is the default. Otherwise their
         * clients may ping at any rate short of a flood, with or without an open stream.
         */
        public Builder tlsPingPolicy(boolean value) {
            tlsPingPolicy = value;
            return this;
        }

        /** Overrides the internal limits, for tests. */
        Builder tuning(PortConfig.Tuning value) {
            tuning = value;
            return this;
        }

        /**
         * Binds all addresses and starts the server.
         *
         * @throws ListenException if an address cannot be bound; no address stays bound in that case
         */
        public WireServer start() throws ListenException {
            if (tls == null
                    && (listen.containsValue(Encryption.REQUIRED) || listen.containsValue(Encryption.OPTIONAL))) {
                throw new IllegalStateException("a listen address uses TLS, but TLS is not configured");
            }
            var tuned = tuning == null ? PortConfig.Tuning.of(pool.limit(Resource.OFF_HEAP)) : tuning;
            var config = new PortConfig(http, Map.copyOf(upgrades), limits, observer, tuned, tlsPingPolicy);
            var server = new WireServer(loops, config, new GrpcRouter(methods), tls, reusePort, pool);
            try {
                for (Map.Entry<SocketAddress, Encryption> entry : listen.entrySet()) {
                    server.listen(entry.getKey(), entry.getValue());
                }
            } catch (ListenException e) {
                server.stopListening();
                throw e;
            }
            return server;
        }
    }

    /** The encryption policy of a listen address. */
    public enum Encryption {
        /** Plaintext only. */
        NONE,
        /** Plaintext or TLS, detected from the first byte of each connection. */
        OPTIONAL,
        /** TLS only. */
        REQUIRED
    }

    /**
     * Thrown if an address cannot be bound. The message has etcd's format, such as
     * {@code listen tcp 127.0.0.1:80: bind: permission denied}.
     */
    public static final class ListenException extends IOException {

        private final transient SocketAddress address;

        ListenException(SocketAddress address, Throwable cause) {
            super("listen " + name(address) + ": " + reason(address, cause), cause);
            this.address = address;
        }

        /** Returns the address that could not be bound. */
        public SocketAddress address() {
            return address;
        }

        private static String name(SocketAddress address) {
            return switch (address) {
                case DomainSocketAddress unix -> "unix " + unix.path();
                case InetSocketAddress inet -> "tcp " + host(inet) + ":" + inet.getPort();
                default -> address.toString();
            };
        }

        private static String host(InetSocketAddress inet) {
            String host = inet.getHostString();
            boolean needsBrackets = inet.getAddress() instanceof Inet6Address && host.indexOf(':') >= 0;
            return needsBrackets ? "[" + host + "]" : host;
        }

        private static String reason(SocketAddress address, Throwable cause) {
            if (address instanceof InetSocketAddress inet && inet.isUnresolved()) {
                return "lookup " + inet.getHostString() + ": no such host";
            }
            String text = cause.getMessage();
            if (text == null) {
                return "bind: " + cause;
            }
            String last = text.substring(text.lastIndexOf(": ") + 1).trim();
            return "bind: " + last.toLowerCase(Locale.ROOT);
        }
    }
}
