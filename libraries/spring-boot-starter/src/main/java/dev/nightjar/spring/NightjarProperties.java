/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.client.NightjarClient;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.ssl.SslBundle;

/**
 * The {@code nightjar.*} properties.
 *
 * @param endpoints Members or load balancers of the cluster, as host:port or URL.
 * @param username User to log in as.
 * @param password Password of the user.
 * @param namespace Prefix of all keys, including those of imported configuration and of service discovery.
 * @param memberDiscovery Whether the client may also fail over to the URLs that the members advertise.
 * @param requestTimeout Deadline of each request, including connecting, logging in and retries.
 * @param failoverTimeout Time without a response after which the client looks for another member.
 * @param ssl TLS settings.
 * @param locks Settings of locks.
 */
@ConfigurationProperties("nightjar")
public record NightjarProperties(
        @DefaultValue("localhost:2379") List<String> endpoints,
        @DefaultValue("") String username,
        @DefaultValue("") String password,
        @DefaultValue("") String namespace,
        @DefaultValue("true") boolean memberDiscovery,
        @DefaultValue("10s") Duration requestTimeout,
        @DefaultValue("2s") Duration failoverTimeout,
        @DefaultValue Ssl ssl,
        @DefaultValue Locks locks) {

    /**
     * The {@code nightjar.ssl.*} properties.
     *
     * @param bundle Name of the SSL bundle with the trusted certificates and the certificate of this client or embedded
     *     member.
     * @param serverName Name that the certificates of servers must have, instead of the host of each endpoint.
     */
    public record Ssl(
            @DefaultValue("") String bundle,
            @DefaultValue("") String serverName) {}

    /**
     * The {@code nightjar.locks.*} properties.
     *
     * @param prefix Prefix of the keys of the LockProvider and the LockRegistry.
     * @param ttl How long a crashed process keeps its leadership, and the locks that it acquired through the
     *     LockRegistry or the SessionSupplier.
     */
    public record Locks(
            @DefaultValue("/locks/") String prefix,
            @DefaultValue("10s") Duration ttl) {}

    /** Creates a client, which looks up its bundle for each new connection and thus follows reloads. */
    NightjarClient connect(Function<String, SslBundle> bundles) {
        NightjarClient.Builder builder = NightjarClient.builder()
                .endpoints(endpoints.toArray(String[]::new))
                .namespace(namespace)
                .tlsServerName(ssl.serverName())
                .discovery(memberDiscovery)
                .requestTimeout(requestTimeout)
                .failoverTimeout(failoverTimeout);
        if (!username.isEmpty()) {
            builder.login(username, password);
        }
        if (!ssl.bundle().isEmpty()) {
            bundles.apply(ssl.bundle()).createSslContext(); // reports an unusable bundle now
            builder.sslContext(() -> bundles.apply(ssl.bundle()).createSslContext());
        }
        return builder.build();
    }

    /** Omits the password. */
    @Override
    public String toString() {
        return "NightjarProperties[endpoints=" + endpoints + ", username=" + username + "]";
    }
}
