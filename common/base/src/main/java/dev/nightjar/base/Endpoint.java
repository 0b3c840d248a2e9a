/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The client address of a member.
 *
 * @param host a host name or IP address, without IPv6 brackets
 */
public record Endpoint(boolean tls, String host, int port) {
    private static final Pattern PATTERN =
            Pattern.compile("(?:(https?)://)?(?:\\[([\\w:.%]+)]|([\\w.-]+))(?::(\\d{1,5}))?/?");
    private static final int HTTP_PORT = 80;
    private static final int HTTPS_PORT = 443;
    private static final int MAX_PORT = 65_535;

    /**
     * Parses {@code host:port}, {@code http://host:port} or {@code https://host:port}. A URL without a port has that
     * of its scheme.
     *
     * @param tlsByDefault whether an endpoint without a scheme uses TLS
     * @throws IllegalArgumentException if the text is malformed
     */
    public static Endpoint parse(String text, boolean tlsByDefault) {
        checkNoCredentials(text);
        return tryParse(text, tlsByDefault)
                .orElseThrow(() -> new IllegalArgumentException(
                        "bad endpoint \"" + text + "\", expecting host:port, http://host:port or https://host:port"));
    }

    /** Throws {@link IllegalArgumentException} for a URL with a user or password, which it does not repeat. */
    public static void checkNoCredentials(String text) {
        if (text.contains("@")) {
            throw new IllegalArgumentException("an endpoint must not contain a user or password");
        }
    }

    public static Optional<Endpoint> tryParse(String text, boolean tlsByDefault) {
        Matcher matcher = PATTERN.matcher(text.strip());
        if (!matcher.matches() || (matcher.group(1) == null && matcher.group(4) == null)) {
            return Optional.empty();
        }
        boolean tls = matcher.group(1) == null ? tlsByDefault : matcher.group(1).equals("https");
        String host = matcher.group(2) == null ? matcher.group(3) : matcher.group(2);
        int port = matcher.group(4) != null ? Integer.parseInt(matcher.group(4)) : tls ? HTTPS_PORT : HTTP_PORT;
        return port > MAX_PORT ? Optional.empty() : Optional.of(new Endpoint(tls, host, port));
    }

    /** Returns {@code host:port}, with an IPv6 address in brackets. */
    public String authority() {
        return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
    }

    @Override
    public String toString() {
        return (tls ? "https://" : "http://") + authority();
    }
}
