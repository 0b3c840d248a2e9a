/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.config.Version;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A complete HTTP response. Error responses have the same form as those of Go's {@code http.Error}. */
record Response(int status, String contentType, byte[] body, Map<String, String> headers) {

    /** Includes the backslash: browsers read a location that starts with a slash and a backslash as another host. */
    private static final Pattern NOT_IN_URL = Pattern.compile("[^\\w.~%!$&'()*+,;=:@/?\\[\\]-]");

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

    /** Redirects a request to another path, keeping its method, body and query. */
    static Response redirect(HttpExchange exchange, String path) {
        int query = exchange.target().indexOf('?');
        String location = NOT_IN_URL
                .matcher(query < 0 ? path : path + exchange.target().substring(query))
                .replaceAll(match -> "%%%02X".formatted((int) match.group().charAt(0)));
        String link = "<a href=\"" + location.replace("&", "&amp;") + "\">Temporary Redirect</a>.\n\n";
        byte[] body = exchange.method().equals("GET") ? link.getBytes(StandardCharsets.US_ASCII) : new byte[0];
        return new Response(307, "text/html; charset=utf-8", body, Map.of("Location", location));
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
