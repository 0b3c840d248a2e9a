/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import java.util.List;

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

    /**
     * Parses {@code host:port}, {@code http://host:port} or {@code https://host:port}.
     *
     * @throws CtlException if the text is malformed
     */
    public static Endpoint parse(String text) {
        try {
            var address = dev.nightjar.base.Endpoint.parse(text, false);
            Security security =
                    address.tls() ? Security.TLS : text.contains("://") ? Security.PLAIN : Security.UNSPECIFIED;
            return new Endpoint(text.strip(), address.host(), address.port(), security);
        } catch (IllegalArgumentException e) {
            throw new CtlException(ExitCode.BAD_ARGUMENTS, String.valueOf(e.getMessage()), e);
        }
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

    dev.nightjar.base.Endpoint address(boolean tls) {
        return new dev.nightjar.base.Endpoint(tls, host, port);
    }
}
