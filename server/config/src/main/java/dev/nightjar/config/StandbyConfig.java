/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import dev.nightjar.base.Endpoint;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How a standby reaches its source. The files are read for each new connection.
 *
 * @param caFile null for the trust anchors of the Java runtime
 * @param certFile null, as is {@code keyFile}, for no client certificate
 * @param user empty, with a null {@code passwordFile}, for no login
 */
public record StandbyConfig(
        List<String> endpoints,
        @Nullable Path caFile,
        @Nullable Path certFile,
        @Nullable Path keyFile,
        String user,
        @Nullable Path passwordFile) {

    /** @throws IllegalArgumentException if an endpoint is malformed */
    public StandbyConfig {
        boolean tls = caFile != null || certFile != null;
        endpoints = endpoints.stream()
                .map(text -> Endpoint.parse(text, tls).toString())
                .toList();
    }

    /** Returns the endpoints as they appear in errors and in the status. */
    public String source() {
        return String.join(",", endpoints);
    }
}
