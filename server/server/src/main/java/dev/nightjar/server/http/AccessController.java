/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.base.LogRateLimiter;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.HttpHandler;
import io.netty.util.NetUtil;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rejects the requests of foreign web pages, and enforces {@code --cors} and {@code --host-whitelist}, in front of all
 * HTTP handlers. Called on event loops.
 *
 * <p>Withholding CORS headers is not enough, because browsers send forms, simple requests and WebSocket handshakes
 * without a preflight. With DNS rebinding, a page can also point its own host name at this server, so browsers without
 * TLS must use a name that the operator has configured. gRPC needs no check: browsers use HTTP/2 only with TLS, and
 * gRPC's content type requires a preflight, which no method accepts.
 */
public final class AccessController implements HttpHandler {
    private static final String ANY = "*";

    /** {@code --cors} does not apply to the debug endpoints. */
    private static final String DEBUG_PREFIX = "/debug/";

    private static final String API_PREFIX = "/nightjar/";

    private static final Logger LOG = LoggerFactory.getLogger(AccessController.class);

    private final LogRateLimiter logLimiter = new LogRateLimiter(System::nanoTime);
    private final List<String> origins;
    private final List<String> hosts;
    private final List<String> browserHosts;
    private final HttpHandler next;

    AccessController(List<String> origins, List<String> hosts, HttpHandler next) {
        this(origins, hosts, hosts, next);
    }

    /**
     * @param origins the allowed foreign origins
     * @param hosts the host names that any client must use without TLS; empty for no restriction
     * @param browserHosts the host names that browsers may use without TLS, besides IP addresses and localhost
     */
    private AccessController(List<String> origins, List<String> hosts, List<String> browserHosts, HttpHandler next) {
        this.origins = origins;
        this.hosts = hosts;
        this.browserHosts = browserHosts;
        this.next = next;
    }

    /** Protects the client listeners. */
    public static HttpHandler forClients(ServerConfig config, HttpHandler next) {
        ServerConfig.Http http = config.http();
        return new AccessController(http.corsOrigins(), http.hostWhitelist(), configuredHosts(config), next);
    }

    /** Protects a metrics or peer listener, which allows no foreign origin and restricts only browsers. */
    public static HttpHandler sameOriginOnly(ServerConfig config, HttpHandler next) {
        AccessController controller = new AccessController(List.of(), List.of(), configuredHosts(config), next);
        return exchange -> {
            if (controller.admit(exchange)) {
                next.handle(exchange);
            }
        };
    }

    private static List<String> configuredHosts(ServerConfig config) {
        List<String> names = new ArrayList<>(config.http().hostWhitelist());
        config.client().advertiseUrls().forEach(url -> names.add(url.host()));
        config.peer().advertiseUrls().forEach(url -> names.add(url.host()));
        for (String origin : config.http().corsOrigins()) {
            if (!origin.equals(ANY)) {
                names.add(hostName(origin.substring(origin.lastIndexOf('/') + 1)));
            }
        }
        return List.copyOf(names);
    }

    @Override
    public void handle(HttpExchange exchange) {
        if (!admit(exchange)) {
            return;
        }
        String origin = origins.contains(ANY) ? ANY : exchange.header("origin");
        if (origin != null && isAllowed(origin, exchange.path())) {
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

    /** Returns whether to serve a request. If not, sends the error. */
    private boolean admit(HttpExchange exchange) {
        String host = hostName(exchange.header("host"));
        if (exchange.tlsSession() == null && !hosts.isEmpty() && !matches(hosts, host)) {
            rejectHost(exchange, host, "Add the name to --host-whitelist");
            return false;
        }
        RequestSource source = new RequestSource(exchange);
        if (!source.isBrowser()) {
            return true;
        }
        boolean allowed = isAllowed(source.origin(), exchange.path());
        if (allowed && exchange.header("origin") != null) {
            return true;
        }
        if (!source.isHostVerified()) {
            for (String authority : source.hosts()) {
                String name = hostName(authority);
                if (!isSafeFromRebinding(name)) {
                    rejectHost(exchange, name, "Add the page's origin to --cors or the name to --host-whitelist");
                    return false;
                }
            }
        }
        if (allowed || source.isSameOrigin() || isHarmless(exchange, source)) {
            return true;
        }
        rejectOrigin(exchange, source.origin());
        return false;
    }

    private boolean isAllowed(String origin, String path) {
        return !path.startsWith(DEBUG_PREFIX)
                && (matches(origins, origin) || matches(origins, RequestSource.withDefaultPort(origin)));
    }

    private boolean isSafeFromRebinding(String host) {
        return host.equals("localhost")
                || host.endsWith(".localhost")
                || NetUtil.isValidIpV4Address(host)
                || NetUtil.isValidIpV6Address(host)
                || matches(browserHosts, host);
    }

    /** Links to the console and the status endpoints must work. The linking page cannot read the response. */
    private static boolean isHarmless(HttpExchange exchange, RequestSource source) {
        if (!exchange.method().equals("GET") && !exchange.method().equals("HEAD")) {
            return false;
        }
        String path = exchange.path();
        if (path.startsWith(DEBUG_PREFIX) || path.startsWith(API_PREFIX)) {
            // Here a GET starts a profile or a subscription. A foreign page cannot replace the user agent.
            return source.isUnattributed() && !source.hasBrowserUserAgent();
        }
        return path.startsWith(ConsoleHandler.PATH)
                || source.isUnattributed()
                || (source.isNavigation() && exchange.header("origin") == null);
    }

    private static boolean matches(List<String> allowed, String value) {
        return allowed.contains(ANY) || allowed.stream().anyMatch(value::equalsIgnoreCase);
    }

    /** Clients of Server-Sent Events add two headers to etcd's list. */
    private static String allowedHeaders(String path) {
        String headers = "accept, content-type, authorization";
        return path.startsWith(API_PREFIX) ? headers + ", last-event-id, cache-control" : headers;
    }

    /** Also logs the origin, because the browser hides the response from the page. */
    private void rejectOrigin(HttpExchange exchange, String origin) {
        if (logLimiter.tryAcquire("origin")) {
            LOG.atWarn().addKeyValue("origin", origin).log("rejecting cross-origin HTTP request; see --cors");
        }
        String message = "Requests from " + (origin.isEmpty() ? "an unknown origin" : "the origin " + origin)
                + " are not allowed. --cors lists the origins that may use the client port, except for /debug/.";
        Response.error(403, message).send(exchange);
    }

    private void rejectHost(HttpExchange exchange, String host, String remedy) {
        if (logLimiter.tryAcquire("host")) {
            LOG.atWarn().addKeyValue("host", host).log("rejecting HTTP request to prevent DNS rebinding attacks");
        }
        String message = "The host name \"" + host + "\" is not allowed.\n\n"
                + remedy + ", or use TLS, which accepts any host name.\n"
                + "This check prevents DNS rebinding attacks (CVE-2018-5702).";
        Response.error(421, message).send(exchange);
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
