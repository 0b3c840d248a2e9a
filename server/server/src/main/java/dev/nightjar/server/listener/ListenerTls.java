/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.listener;

import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.config.TlsConfig;
import dev.nightjar.network.tls.SelfSignedCertificates;
import dev.nightjar.network.tls.TlsEndpoint;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;

/** Loads or generates the TLS credentials of the listeners. */
final class ListenerTls {

    private ListenerTls() {}

    /** Returns the endpoint for the gRPC, HTTP and metrics listeners, which share one certificate. */
    static TlsEndpoint forClients(ServerConfig config) throws ConfigException {
        Path fixtures = config.member().dataDir().resolve("fixtures", "client");
        return open(config.client().tls(), TlsEndpoint.Side.CLIENT, ListenUrls.clientFacing(config), fixtures);
    }

    /**
     * Returns the endpoint for outgoing peer connections.
     *
     * @throws IllegalStateException if the files cannot be loaded
     */
    static TlsEndpoint forPeerConnections(ServerConfig.PeerClient config) {
        try {
            return TlsEndpoint.openForPeers(config);
        } catch (TlsFilesException e) {
            throw new IllegalStateException(e.getMessage(), e);
        }
    }

    /**
     * Loads the configured files, or else a self-signed certificate for {@code urls} that is kept in {@code fixtures}.
     */
    static TlsEndpoint open(TlsConfig config, TlsEndpoint.Side side, List<ServerUrl> urls, Path fixtures)
            throws ConfigException {
        try {
            return TlsEndpoint.open(config.hasFiles() ? config : withSelfSigned(config, urls, fixtures), side);
        } catch (TlsFilesException e) {
            throw new ConfigException(String.valueOf(e.getMessage()), e);
        }
    }

    private static TlsConfig withSelfSigned(TlsConfig config, List<ServerUrl> urls, Path fixtures)
            throws TlsFilesException {
        List<String> hosts = urls.stream()
                .map(url -> url.host().isEmpty() ? "localhost" : url.host())
                .distinct()
                .toList();
        SelfSignedCertificates.CertificateFiles generated = SelfSignedCertificates.loadOrGenerate(
                fixtures, hosts, Instant.now(), config.options().selfSignedYears());
        return new TlsConfig(
                generated.certificate().toString(),
                generated.key().toString(),
                config.reverseCertFile(),
                false,
                config.verification(),
                config.options());
    }
}
