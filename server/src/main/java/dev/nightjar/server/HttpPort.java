/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.RequestBudget;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.server.WireServer.ListenException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;

/** The ports that clients and monitoring have for HTTP alone. Used by the thread that starts the server. */
final class HttpPort {
    /** For a port without HTTP: whoever comes there with a browser or a health check learns where to go. */
    static final HttpHandler ELSEWHERE = exchange -> exchange.respond(
            404,
            "text/plain; charset=utf-8",
            "This port serves gRPC alone; HTTP is served where --listen-client-http-urls says.\n"
                    .getBytes(StandardCharsets.US_ASCII),
            Map.of());

    private HttpPort() {}

    /**
     * Listens; nowhere if there are no URLs.
     *
     * @param pages what is served
     * @throws StartFailure if one of the addresses cannot be listened on; none is then
     */
    static WireServer open(
            ServerConfig config, EventLoops loops, List<ServerUrl> urls, HttpHandler pages, RequestBudget budget)
            throws StartFailure {
        WireServer.Builder builder = WireServer.builder(loops)
                .limits(ClientPort.limits(config))
                .budget(budget)
                .http(pages)
                .reusePort(config.reusePort());
        ListenAddresses.places(urls).forEach(builder::listen);
        if (ServerUrl.firstSecure(urls) != null) {
            builder.tls(PortTls.forClients(config));
        }
        try {
            return builder.start();
        } catch (ListenException e) {
            throw new StartFailure(String.valueOf(e.getMessage()), e);
        }
    }

    /**
     * Finds URLs that cannot be served together, before anything is opened.
     *
     * @throws StartFailure if there are some
     */
    static void check(ServerConfig config) throws StartFailure {
        List<ServerUrl> grpc = config.client().listenUrls();
        List<ServerUrl> http = config.http().listenUrls();
        boolean canEncrypt = config.client().tls().isConfigured();
        for (ServerUrl secure : new ServerUrl[] {ServerUrl.firstSecure(grpc), ServerUrl.firstSecure(http)}) {
            if (secure != null && !canEncrypt) {
                throw new StartFailure("TLS key/cert (--cert-file, --key-file) must be provided for client url "
                        + secure + " with HTTPS scheme");
            }
        }
        for (ServerUrl url : http) {
            if (url.port() != 0
                    && grpc.stream().anyMatch(other -> other.address().equals(url.address()))) {
                throw new StartFailure("cannot bind both --listen-client-urls and --listen-client-http-urls on the same"
                        + " url " + url);
            }
        }
        if (ServerUrl.firstSecure(config.http().metricsUrls()) != null && !canEncrypt) {
            throw new StartFailure(
                    "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url");
        }
    }
}
