/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.listener;

import dev.nightjar.base.Supervisor;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.config.TlsConfig;
import dev.nightjar.network.tls.TlsEndpoint;
import dev.nightjar.peer.AddressBook;
import dev.nightjar.peer.PeerConnections;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.server.metrics.PeerMetrics;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.server.WireServer.ListenException;
import io.netty.channel.EventLoop;
import io.netty.handler.ssl.SslContext;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The listener for peer traffic. */
public final class PeerListener implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(PeerListener.class);

    private final WireServer server;
    private final List<ServerUrl> urls;
    private @Nullable CompletableFuture<Void> closed;

    private PeerListener(WireServer server, List<ServerUrl> urls) {
        this.server = server;
        this.urls = urls;
    }

    /** Creates the peer network. It receives requests once it has been passed to {@link #open}. */
    public static PeerConnections newConnections(
            ServerConfig config,
            Identity identity,
            InstantSource clock,
            AddressBook addresses,
            EventLoops loops,
            EventLoop replicationLoop,
            Metrics metrics) {
        return new PeerConnections(
                identity.clusterId(),
                identity.memberId(),
                clock,
                addresses,
                loops,
                replicationLoop,
                new PeerConnections.Limits(
                        config.peer().outbound().readTimeout(),
                        config.budget().peerStreamBytes(),
                        config.budget().peerMessageBytes()),
                loops::runBlocking,
                new LazyClientTls(config.peer().outbound()),
                new PeerMetrics(metrics, identity.memberId(), addresses));
    }

    /**
     * Binds the peer URLs. On failure no socket is left open.
     *
     * @param methods adds the handler of peer connections
     */
    public static PeerListener open(
            ServerConfig config,
            EventLoops loops,
            HttpHandler handler,
            Consumer<WireServer.Builder> methods,
            ResourcePool pool)
            throws ConfigException, ListenException {
        List<ServerUrl> urls = config.peer().listenUrls();
        try {
            WireServer.Builder builder =
                    WireServer.builder(loops).pool(pool).http(handler).reusePort(config.reusePort());
            methods.accept(builder);
            ListenUrls.toAddresses(urls).forEach(builder::listen);
            ServerUrl secure = ServerUrl.firstSecure(urls);
            if (secure != null) {
                TlsConfig tls = config.peer().tls();
                if (!tls.isConfigured()) {
                    throw new ConfigException("cannot listen on TLS for " + secure.authority()
                            + ": KeyFile and CertFile are not presented");
                }
                Path fixtures = config.member().dataDir().resolve("fixtures", "peer");
                builder.tls(ListenerTls.open(tls, TlsEndpoint.Side.PEER, urls, fixtures));
            }
            WireServer server = builder.start();
            return new PeerListener(server, ListenUrls.withBoundPorts(urls, server.addresses()));
        } catch (ConfigException | ListenException e) {
            LOG.atError().addKeyValue("error", e.getMessage()).log("creating peer listener failed");
            throw e;
        }
    }

    /** Returns the listen URLs with their bound ports. */
    public List<ServerUrl> urls() {
        return urls;
    }

    /**
     * Stops listening, and starts to close all incoming connections without draining them; peers retry. It does not wait
     * for those of the replication loop, which may be blocked until the node closes.
     */
    public void beginClose() {
        var _ = shutDown();
    }

    private synchronized CompletableFuture<Void> shutDown() {
        if (closed == null) {
            logForEachUrl("stopping serving peer traffic");
            closed = server.shutdown(Duration.ZERO);
        }
        return closed;
    }

    @Override
    public void close() {
        Supervisor.current().await(shutDown());
        logForEachUrl("stopped serving peer traffic");
    }

    private void logForEachUrl(String message) {
        for (ServerUrl url : urls) {
            LOG.atInfo().addKeyValue("address", url.address()).log(message);
        }
    }

    /** The TLS context for outgoing connections, loaded when the first one needs it. Thread-safe. */
    private static final class LazyClientTls implements Supplier<SslContext> {
        private final ServerConfig.PeerClient config;
        private @Nullable TlsEndpoint endpoint;

        LazyClientTls(ServerConfig.PeerClient config) {
            this.config = config;
        }

        @Override
        public synchronized SslContext get() {
            if (endpoint == null) {
                endpoint = ListenerTls.forPeerConnections(config);
            }
            return endpoint.clientContext();
        }
    }
}
