/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Enforces {@code --cors} and {@code --host-whitelist} in front of all HTTP handlers of the client listeners. Called on
 * event loops.
 *
 * <p>CORS alone is not enough: with DNS rebinding, a web page can point its own host name at this server. Such requests
 * carry a {@code Host} header that is not on the whitelist.
 */
public final class AccessController implements HttpHandler {
    private static final String ANY = "*";

    /** Debug endpoints never get CORS headers, so that web pages cannot read them. */
    private static final String DEBUG_PREFIX = "/debug/";

    private static final Logger LOG = LoggerFactory.getLogger(AccessController.class);

    private final List<String> origins;
    private final List<String> hosts;
    private final HttpHandler next;

    /**
     * @param origins the allowed CORS origins
     * @param hosts the allowed {@code Host} values for requests without TLS
     */
    public AccessController(List<String> origins, List<String> hosts, HttpHandler next) {
        this.origins = origins;
        this.hosts = hosts;
        this.next = next;
    }

    @Override
    public void handle(HttpExchange exchange) {
        String host = hostName(exchange.header("host"));
        if (exchange.tlsSession() == null && !hosts.contains(ANY) && !hosts.contains(host)) {
            LOG.atWarn().addKeyValue("host", host).log("rejecting HTTP request to prevent DNS rebinding attacks");
            misdirected(host).send(exchange);
            return;
        }
        String requestOrigin = exchange.header("origin");
        String origin = allowedOrigin(requestOrigin);
        if (requestOrigin != null && origin == null && exchange.isWebSocketUpgrade()) {
            forbiddenOrigin(requestOrigin).send(exchange); // browsers do not apply CORS to WebSockets
            return;
        }
        if (origin != null && !exchange.path().startsWith(DEBUG_PREFIX)) {
            exchange.setResponseHeader("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE");
            exchange.setResponseHeader("Access-Control-Allow-Origin", origin);
            exchange.setResponseHeader("Access-Control-Allow-Headers", allowedHeaders(exchange.path()));
        }
        if (exchange.method().equals("OPTIONS")) {
            Response.text(200, "").send(exchange);
        } else {
            next.handle(exchange);
        }
    }

    /** Clients of Server-Sent Events add two headers to etcd's list. */
    private static String allowedHeaders(String path) {
        String headers = "accept, content-type, authorization";
        return path.startsWith("/nightjar/") ? headers + ", last-event-id, cache-control" : headers;
    }

    private @Nullable String allowedOrigin(@Nullable String origin) {
        if (origins.contains(ANY)) {
            return ANY;
        }
        return origin != null && (origins.contains(origin) || origins.contains(withDefaultPort(origin)))
                ? origin
                : null;
    }

    /** Browsers omit the default port, while configured origins always have a port. */
    private static String withDefaultPort(String origin) {
        return origin + (origin.startsWith("https:") ? ":443" : ":80");
    }

    private static Response forbiddenOrigin(String origin) {
        return Response.error(403, "WebSocket connections from origin " + origin + " are not allowed; see --cors.");
    }

    private static Response misdirected(String host) {
        return Response.error(
                421,
                "The host name \"" + host + "\" is not allowed.\n\n"
                        + "Add it to --host-whitelist, or use TLS, which accepts any host name.\n"
                        + "This check prevents DNS rebinding attacks (CVE-2018-5702).");
    }

    /** Strips the port from a {@code Host} header. As in etcd, IPv6 brackets are removed only if there is a port. */
    static String hostName(@Nullable String header) {
        if (header == null) {
            return "";
        }
        int colon = header.lastIndexOf(':');
        if (colon < 0 || header.endsWith("]")) {
            return header;
        }
        String host = header.substring(0, colon);
        return host.startsWith("[") && host.endsWith("]") ? host.substring(1, host.length() - 1) : host;
    }
}
