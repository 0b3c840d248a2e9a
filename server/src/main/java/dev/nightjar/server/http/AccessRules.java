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
 * Which web pages may use the port, whatever they ask for: stands before all that answers there. Called on event loops;
 * immutable.
 *
 * <p>A browser lets a page read answers of another origin only if they say so. A page may still get round that by
 * giving its own host's name the server's address, once it is loaded; then the request names a host that is not ours.
 */
public final class AccessRules implements HttpHandler {
    /** Stands for all hosts, and for all origins. */
    private static final String ANY = "*";

    /** What is below is for operators, and not for any web page. */
    private static final String DEBUG = "/debug/";

    private static final Logger LOG = LoggerFactory.getLogger(AccessRules.class);

    private final List<String> origins;
    private final List<String> hosts;
    private final HttpHandler next;

    /**
     * @param origins whose pages may read answers
     * @param hosts names by which the server may be called without TLS
     */
    public AccessRules(List<String> origins, List<String> hosts, HttpHandler next) {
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
        String asking = exchange.header("origin");
        String origin = allowed(asking);
        if (asking != null && origin == null && exchange.wantsWebSocket()) {
            forbiddenOrigin(asking).send(exchange); // a browser lets any page read what comes through a socket
            return;
        }
        if (origin != null && !exchange.path().startsWith(DEBUG)) {
            exchange.answerHeader("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE");
            exchange.answerHeader("Access-Control-Allow-Origin", origin);
            exchange.answerHeader("Access-Control-Allow-Headers", "accept, content-type, authorization");
        }
        if (exchange.method().equals("OPTIONS")) {
            Response.text(200, "").send(exchange);
        } else {
            next.handle(exchange);
        }
    }

    private @Nullable String allowed(@Nullable String origin) {
        if (origins.contains(ANY)) {
            return ANY;
        }
        return origin != null && (origins.contains(origin) || origins.contains(withPort(origin))) ? origin : null;
    }

    /** Browsers leave out the usual port; the setting always has one. */
    private static String withPort(String origin) {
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

    /** Without the port, and an IPv6 address with a port without its brackets. */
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
