/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.server.config.TlsConfig;
import dev.nightjar.server.security.tls.CertificateMaker;
import dev.nightjar.server.security.tls.TlsEndpoint;
import dev.nightjar.server.security.tls.TlsFilesException;
import dev.nightjar.wire.EventLoops;
import io.netty.handler.ssl.OpenSsl;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/**
 * Gets a port what it needs for TLS; loaded only where a URL asks for that. Used by the thread that starts the server.
 */
final class PortTls {
    private PortTls() {}

    /** Loads the native library, which takes a while, on a thread of its own, so that the ports find it there. */
    static void prepare() {
        if (!EventLoops.isNativeAccessEnabled()) {
            return;
        }
        Thread.ofPlatform().daemon().name("nightjar-prepare-tls").start(() -> {
            boolean _ = OpenSsl.isAvailable();
        });
    }

    /** What all who come as clients are shown, at whichever port. */
    static TlsEndpoint forClients(ServerConfig config) throws StartFailure {
        List<ServerUrl> urls = Stream.of(
                        config.client().listenUrls(),
                        config.http().listenUrls(),
                        config.http().metricsUrls())
                .flatMap(List::stream)
                .toList();
        Path fixtures = config.member().dataDir().resolve("fixtures", "client");
        return open(config.client().tls(), TlsEndpoint.Side.CLIENT, urls, fixtures);
    }

    /** What this member speaks when it calls the others. */
    static TlsEndpoint forPeers(ServerConfig config) throws StartFailure {
        try {
            return TlsEndpoint.openForCalls(config.peer().links());
        } catch (TlsFilesException e) {
            throw new StartFailure(String.valueOf(e.getMessage()), e);
        }
    }

    /**
     * Reads the files, or makes them if there are none and that is asked for.
     *
     * @param urls where the port listens
     * @param fixtures where files that are made are kept
     */
    static TlsEndpoint open(TlsConfig config, TlsEndpoint.Side side, List<ServerUrl> urls, Path fixtures)
            throws StartFailure {
        try {
            return TlsEndpoint.open(config.hasFiles() ? config : withOwn(config, urls, fixtures), side);
        } catch (TlsFilesException e) {
            throw new StartFailure(String.valueOf(e.getMessage()), e);
        }
    }

    private static TlsConfig withOwn(TlsConfig config, List<ServerUrl> urls, Path fixtures) throws TlsFilesException {
        List<String> hosts = urls.stream()
                .map(url -> url.host().isEmpty() ? "localhost" : url.host())
                .distinct()
                .toList();
        CertificateMaker.Pair made = CertificateMaker.provide(
                fixtures, hosts, Instant.now(), config.terms().selfSignedYears());
        return new TlsConfig(
                made.certificate().toString(), made.key().toString(), false, config.clients(), config.terms());
    }
}
