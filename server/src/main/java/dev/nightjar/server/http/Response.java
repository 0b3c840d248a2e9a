/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.server.config.Version;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A complete HTTP response. Error responses have the same form as those of Go's {@code http.Error}. */
record Response(int status, String contentType, byte[] body, Map<String, String> headers) {

    static Response text(int status, String body) {
        return new Response(status, "text/plain; charset=utf-8", body.getBytes(StandardCharsets.UTF_8), Map.of());
    }

    static Response json(String body) {
        return new Response(200, "application/json", body.getBytes(StandardCharsets.UTF_8), Map.of());
    }

    static Response error(int status, String message) {
        return text(status, message + "\n").withHeader("X-Content-Type-Options", "nosniff");
    }

    static Response notFound() {
        return error(404, "404 page not found");
    }

    static Response unavailable() {
        return error(503, "the server is overloaded or shutting down");
    }

    /** Returns the body of {@code /version}; {@code clusterVersion} is null until it has been decided. */
    static Response version(@Nullable String clusterVersion) {
        return json("{\"etcdserver\":\"" + Version.ETCD + "\",\"etcdcluster\":\""
                + Objects.requireNonNullElse(clusterVersion, "not_decided") + "\",\"storage\":\""
                + Objects.requireNonNullElse(clusterVersion, "unknown") + "\"}");
    }

    /** Passes a GET request to the handler and rejects any other method with 405. */
    static void requireGet(HttpExchange exchange, HttpHandler handler) {
        if (exchange.method().equals("GET")) {
            handler.handle(exchange);
        } else {
            error(405, "Method Not Allowed").withHeader("Allow", "GET").send(exchange);
        }
    }

    Response withHeader(String name, String value) {
        Map<String, String> extended = new HashMap<>(headers);
        extended.put(name, value);
        return new Response(status, contentType, body, Map.copyOf(extended));
    }

    void send(HttpExchange exchange) {
        exchange.respond(status, contentType, body, headers);
    }
}
