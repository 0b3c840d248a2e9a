/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The client address of a member.
 *
 * @param text the endpoint as given by the user
 * @param host host name or IP address, without IPv6 brackets
 * @param security the transport security implied by the scheme
 */
public record Endpoint(String text, String host, int port, Security security) {

    /** The transport security implied by an endpoint's scheme. */
    public enum Security {
        /** {@code http://}. */
        PLAIN,
        /** {@code https://}. */
        TLS,
        /** No scheme: TLS is used if any TLS flag is set. */
        UNSPECIFIED
    }

    private static final Pattern PATTERN =
            Pattern.compile("(?:(?<scheme>https?)://)?(?<host>\\[[^\\[\\]]+]|[^:/\\[\\]]+):(?<port>\\d{1,5})/?");
    private static final int MAX_PORT = 65_535;

    /**
     * Parses {@code host:port}, {@code http://host:port} or {@code https://host:port}.
     *
     * @throws CtlException if the text is malformed
     */
    public static Endpoint parse(String text) {
        Matcher matcher = PATTERN.matcher(text.strip());
        if (!matcher.matches() || Integer.parseInt(matcher.group("port")) > MAX_PORT) {
            throw new CtlException(
                    ExitCode.BAD_ARGUMENTS,
                    "bad endpoint \"" + text + "\", expecting host:port, http://host:port or https://host:port");
        }
        String host = matcher.group("host");
        String scheme = matcher.group("scheme");
        return new Endpoint(
                text.strip(),
                host.startsWith("[") ? host.substring(1, host.length() - 1) : host,
                Integer.parseInt(matcher.group("port")),
                scheme == null ? Security.UNSPECIFIED : scheme.equals("https") ? Security.TLS : Security.PLAIN);
    }

    /**
     * Parses a list of endpoints, skipping blank entries.
     *
     * @throws CtlException if an entry is malformed or no endpoint remains
     */
    public static List<Endpoint> parseAll(List<String> texts) {
        List<Endpoint> endpoints = texts.stream()
                .filter(text -> !text.isBlank())
                .map(Endpoint::parse)
                .toList();
        if (endpoints.isEmpty()) {
            throw new CtlException(ExitCode.BAD_CONNECTION, "no available endpoints");
        }
        return endpoints;
    }

    /** Returns {@code host:port}, with an IPv6 address in brackets. */
    public String authority() {
        return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
    }
}
