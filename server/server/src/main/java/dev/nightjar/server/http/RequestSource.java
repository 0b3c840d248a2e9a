/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.wire.HttpExchange;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What the headers of a request show about the web page that caused it, if any.
 *
 * <p>A page cannot forge {@code Host}, {@code Origin}, {@code Sec-*} or the origin in {@code Referer}. But browsers
 * send {@code Sec-Fetch-Site} only to HTTPS and loopback URLs, most GET requests have no {@code Origin}, and a page can
 * suppress {@code Referer}. A page can set {@code X-Forwarded-*} and {@code User-Agent} only in requests to its own
 * origin, which is this server after DNS rebinding.
 */
final class RequestSource {
    private static final Pattern ORIGIN = Pattern.compile("null|[a-z][a-z0-9+.-]*://[^/]*");

    private final HttpExchange exchange;

    RequestSource(HttpExchange exchange) {
        this.exchange = exchange;
    }

    /** Returns whether a browser may have sent the request, even one whose page has replaced the user agent. */
    boolean isBrowser() {
        if (has("sec-fetch-site") || hasBrowserUserAgent()) {
            return true;
        }
        if (exchange.isWebSocketUpgrade()) {
            // Libraries derive an origin from the URL, or send a placeholder such as "http://localhost/".
            String origin = header("origin");
            return ORIGIN.matcher(origin).matches() && !isOwn(origin, "http") && !isOwn(origin, "https");
        }
        // A page can neither remove Accept-Language nor set the other two. Node's fetch sends all three.
        String encodings = header("accept-encoding");
        return has("origin")
                || (has("accept-language")
                        && (encodings.contains("deflate") || encodings.contains("identity"))
                        && !has("sec-fetch-mode"));
    }

    /** PowerShell and monitoring services also call themselves Mozilla. */
    boolean hasBrowserUserAgent() {
        String agent = header("user-agent");
        return agent.startsWith("mozilla/") && !agent.contains("powershell/") && !agent.contains("(compatible;");
    }

    /** Returns the origin of the page, or an empty string if it is unknown. */
    String origin() {
        if (has("origin")) {
            return header("origin");
        }
        Matcher referrer = ORIGIN.matcher(header("referer"));
        return referrer.lookingAt() ? referrer.group() : "";
    }

    /** Returns whether the request shows neither that it is same-origin nor that it is not. */
    boolean isUnattributed() {
        return !has("sec-fetch-site") && origin().isEmpty();
    }

    /** Returns whether the request comes from the address bar, or from a page at the origin that it was sent to. */
    boolean isSameOrigin() {
        if (has("sec-fetch-site")) {
            // A prefetch has "none" even if a page asked for it.
            String site = header("sec-fetch-site");
            return site.equals("same-origin") || (site.equals("none") && !has("sec-purpose") && !has("origin"));
        }
        boolean secure =
                exchange.tlsSession() != null || header("x-forwarded-proto").startsWith("https");
        return isOwn(origin(), secure ? "https" : "http");
    }

    /**
     * Returns whether the browser has verified the host name, with the certificate of this server or of a proxy. Behind a
     * proxy, only {@code Sec-Fetch-Site} shows that. An {@code https} origin does not: it describes the page, and browsers
     * let some HTTPS pages, such as workers, connect without TLS.
     */
    boolean isHostVerified() {
        return exchange.tlsSession() != null
                || (has("sec-fetch-site") && !(isSameOrigin() && origin().startsWith("http:")));
    }

    /** Returns whether the request looks like that of a followed link. */
    boolean isNavigation() {
        return has("sec-fetch-dest")
                ? header("sec-fetch-dest").equals("document")
                : header("accept").startsWith("text/html");
    }

    /** Returns {@code Host} and the values that proxies claim to have replaced with it. */
    List<String> hosts() {
        String hosts = has("x-forwarded-host") ? header("x-forwarded-host") + "," + header("host") : header("host");
        return Arrays.stream(hosts.split(",", -1)).map(String::strip).toList();
    }

    private boolean isOwn(String origin, String scheme) {
        String withPort = withDefaultPort(origin);
        return hosts().stream()
                .map(host -> scheme + "://" + host)
                .anyMatch(own -> own.equals(origin) || own.equals(withPort));
    }

    /** Browsers omit the default port from an origin. */
    static String withDefaultPort(String origin) {
        return origin + (origin.startsWith("https:") ? ":443" : ":80");
    }

    private boolean has(String name) {
        return exchange.header(name) != null;
    }

    private String header(String name) {
        String value = exchange.header(name);
        return value == null ? "" : value.toLowerCase(Locale.ROOT);
    }
}
