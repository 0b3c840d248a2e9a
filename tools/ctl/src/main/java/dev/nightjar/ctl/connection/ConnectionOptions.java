/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import dev.nightjar.clientcore.Credentials;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Settings for connecting to the cluster.
 *
 * @param dialTimeout timeout of one connection attempt to one endpoint
 * @param commandTimeout timeout of one call, including the wait for a connection
 * @param keepAliveTime idle time after which a connection with active calls is pinged
 * @param keepAliveTimeout timeout for the ping response
 * @param credentials null for unauthenticated access
 */
public record ConnectionOptions(
        List<Endpoint> endpoints,
        Duration dialTimeout,
        Duration commandTimeout,
        Duration keepAliveTime,
        Duration keepAliveTimeout,
        Tls tls,
        @Nullable Credentials credentials,
        CallSettings calls) {

    /**
     * TLS settings; null or false where the flag is not set.
     *
     * @param trustedCertificates CA bundle that replaces the system trust store
     * @param certificate client certificate file
     * @param key client private key file
     * @param trustAll whether to skip verification of the server certificate
     * @param required whether endpoints without a scheme use TLS although nothing else is set
     */
    public record Tls(
            @Nullable Path trustedCertificates,
            @Nullable Path certificate,
            @Nullable Path key,
            boolean trustAll,
            boolean required) {

        boolean isConfigured() {
            return trustedCertificates != null || certificate != null || key != null || trustAll || required;
        }
    }

    public ConnectionOptions withEndpoint(Endpoint endpoint) {
        return withEndpoints(List.of(endpoint));
    }

    public ConnectionOptions withEndpoints(List<Endpoint> newEndpoints) {
        return new ConnectionOptions(
                newEndpoints, dialTimeout, commandTimeout, keepAliveTime, keepAliveTimeout, tls, credentials, calls);
    }
}
