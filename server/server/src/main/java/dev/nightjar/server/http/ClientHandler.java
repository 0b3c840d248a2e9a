/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Routes the HTTP requests of the client listeners. Called on event loops. */
public final class ClientHandler implements HttpHandler {

    private static final List<String> GATEWAY_PREFIXES = List.of("/v3/", "/v3beta/", "/nightjar/v1/");

    private final Supplier<@Nullable String> clusterVersion;
    private final MonitoringHandler monitoring;
    private final DebugHandler debug;
    private final @Nullable HttpHandler gateway;
    private final @Nullable ConsoleHandler console;

    /**
     * @param clusterVersion supplies {@code major.minor.patch}, or null until the version has been decided
     * @param gateway the JSON gateway, or null if it is disabled
     * @param console the web console, or null if it is disabled
     */
    public ClientHandler(
            Supplier<@Nullable String> clusterVersion,
            MonitoringHandler monitoring,
            DebugHandler debug,
            @Nullable HttpHandler gateway,
            @Nullable ConsoleHandler console) {
        this.clusterVersion = clusterVersion;
        this.monitoring = monitoring;
        this.debug = debug;
        this.gateway = gateway;
        this.console = console;
    }

    @Override
    public void handle(HttpExchange exchange) {
        String path = exchange.path();
        if (path.equals("/version")) {
            Response.requireGet(exchange, Response.version(clusterVersion.get())::send);
        } else if (path.startsWith("/debug/")) {
            Response.requireGet(exchange, debug);
        } else if (gateway != null && path.equals("/v3")) {
            Response.redirect(exchange, "/v3/").send(exchange);
        } else if (gateway != null && GATEWAY_PREFIXES.stream().anyMatch(path::startsWith)) {
            gateway.handle(exchange);
        } else if (console != null && ConsoleHandler.accepts(exchange)) {
            console.handle(exchange);
        } else {
            monitoring.handle(exchange);
        }
    }
}
