/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.time.Duration;
import java.util.List;

/**
 * Settings for bootstrapping through a discovery service or DNS SRV records instead of a static member list.
 *
 * @param endpoints endpoints of the discovery service; empty if it is not used
 * @param srv the DNS domain; empty if SRV discovery is not used
 * @param srvName suffix of the service name in the SRV records
 */
public record Discovery(
        String token, List<String> endpoints, String srv, String srvName, Timeouts timeouts, Security security) {

    /** Timeouts of the discovery client. */
    public record Timeouts(
            Duration dialTimeout, Duration requestTimeout, Duration keepaliveTime, Duration keepaliveTimeout) {}

    /** TLS settings and credentials of the discovery client. Unset values are empty. */
    public record Security(
            boolean insecureTransport,
            boolean insecureSkipTlsVerify,
            String cert,
            String key,
            String cacert,
            String user,
            String password) {

        /** Omits the password. */
        @Override
        public String toString() {
            return "Security[user=" + user + "]";
        }
    }

    /** Returns whether either kind of discovery is configured. */
    public boolean isConfigured() {
        return !endpoints.isEmpty() || !srv.isEmpty();
    }
}
