/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.server.config.TlsConfig;
import dev.nightjar.server.metrics.NetworkMetrics;
import dev.nightjar.server.node.datadir.Identity;
import dev.nightjar.server.peer.AddressBook;
import dev.nightjar.server.peer.PeerConnections;
import dev.nightjar.server.security.tls.TlsEndpoint;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.server.WireServer.ListenException;
import io.netty.handler.ssl.SslContext;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The port for members. Opened and closed by the threads that start and stop the server. */
final class PeerPort implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PeerPort.class);

    /** Whoever opens many connections here leaves most of what the process may open to clients and files. */
    private static final int SHARE_OF_DESCRIPTORS = 4;

    private final WireServer port;
    private final List<ServerUrl> urls;
    private final PeerConnections connections;

    private PeerPort(WireServer port, List<ServerUrl> urls, PeerConnections connections) {
        this.port = port;
        this.urls = urls;
        this.connections = connections;
    }

    /** The way to the other members; their requests are answered once the port is open. */
    static PeerConnections connections(
            ServerConfig config, Identity identity, AddressBook addresses, EventLoops loops, NetworkMetrics metrics) {
        return new PeerConnections(
                identity.clusterId(),
                identity.memberId(),
                addresses,
                loops,
                config.peer().links().readTimeout(),
                loops::runBlocking,
                new CallersTls(config),
                new PeerMetrics(metrics, identity.memberId(), addresses));
    }

    /** Read when a member is first reached by TLS. Shared by the loops. */
    private static final class CallersTls implements Supplier<SslContext> {
        private final ServerConfig config;
        private @Nullable TlsEndpoint endpoint;

        CallersTls(ServerConfig config) {
            this.config = config;
        }

        @Override
        public synchronized SslContext get() {
            TlsEndpoint known = endpoint;
            if (known == null) {
                try {
                    known = PortTls.forPeers(config);
                } catch (StartFailure e) {
                    throw new IllegalStateException(e.getMessage(), e);
                }
                endpoint = known;
            }
            return known.context();
        }
    }

    /**
     * Listens.
     *
     * @param pages what is served besides
     * @param connections is given the requests of other members
     * @throws StartFailure if one of the addresses cannot be listened on; none is then
     */
    static PeerPort open(ServerConfig config, EventLoops loops, HttpHandler pages, PeerConnections connections)
            throws StartFailure {
        List<ServerUrl> urls = config.peer().listenUrls();
        try {
            WireServer.Builder builder = connections
                    .serveOn(WireServer.builder(loops), Math.max(1, DescriptorLimit.get() / SHARE_OF_DESCRIPTORS))
                    .http(pages)
                    .reusePort(config.reusePort());
            ListenAddresses.places(urls).forEach(builder::listen);
            ServerUrl secure = ServerUrl.firstSecure(urls);
            if (secure != null) {
                TlsConfig tls = config.peer().tls();
                if (!tls.isConfigured()) {
                    throw new StartFailure("cannot listen on TLS for " + secure.authority()
                            + ": KeyFile and CertFile are not presented");
                }
                Path fixtures = config.member().dataDir().resolve("fixtures", "peer");
                builder.tls(PortTls.open(tls, TlsEndpoint.Side.PEER, urls, fixtures));
            }
            WireServer port = builder.start();
            return new PeerPort(port, ListenAddresses.bound(urls, port.addresses()), connections);
        } catch (ListenException e) {
            throw failed(new StartFailure(String.valueOf(e.getMessage()), e));
        } catch (StartFailure e) {
            throw failed(e);
        }
    }

    private static StartFailure failed(StartFailure failure) {
        LOG.atError().addKeyValue("error", failure.getMessage()).log("creating peer listener failed");
        return failure;
    }

    /** Where members are served, with the real ports. */
    List<ServerUrl> urls() {
        return urls;
    }

    /** The way to the other members, which the log needs longer than the port. */
    PeerConnections connections() {
        return connections;
    }

    /** Members come again when they are cut off, so nothing is waited for. */
    @Override
    public void close() {
        tell("stopping serving peer traffic");
        port.shutdown(Duration.ZERO).join();
        tell("stopped serving peer traffic");
    }

    private void tell(String message) {
        for (ServerUrl url : urls) {
            LOG.atInfo().addKeyValue("address", url.address()).log(message);
        }
    }
}
