/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** What the Java client is tested against: a server, and possibly a proxy in front of each member. */
public enum Deployment {
    NIGHTJAR(""),
    ETCD(EtcdBinaries.LATEST),
    ETCD_3_4("3.4"),
    ETCD_3_5("3.5"),
    ETCD_3_6("3.6"),
    GRPC_PROXY_NIGHTJAR(""),
    GRPC_PROXY_ETCD(EtcdBinaries.LATEST),
    NGINX_NIGHTJAR(""),
    NGINX_ETCD(EtcdBinaries.LATEST);

    /** System property: comma-separated deployments, instead of all. */
    public static final String PROPERTY = "nightjar.integration.deployments";

    private final String etcdVersion;

    Deployment(String etcdVersion) {
        this.etcdVersion = etcdVersion;
    }

    /** Returns the older servers and the proxies that are selected for this build. */
    public static Stream<Deployment> selected() {
        String named = System.getProperty(PROPERTY, "");
        return named.isEmpty()
                ? Stream.of(values()).filter(deployment -> deployment != NIGHTJAR && deployment != ETCD)
                : Stream.of(named.split(",", -1)).map(Deployment::valueOf);
    }

    public boolean isEtcd() {
        return !etcdVersion.isEmpty();
    }

    public boolean hasGrpcProxy() {
        return this == GRPC_PROXY_NIGHTJAR || this == GRPC_PROXY_ETCD;
    }

    public boolean hasNginx() {
        return this == NGINX_NIGHTJAR || this == NGINX_ETCD;
    }

    /** Returns whether a progress request gets a response that is in order with the events. */
    public boolean reportsProgress() {
        return this != ETCD_3_4 && !hasGrpcProxy();
    }

    /** Creates a server process, not yet started. */
    public ServerUnderTest newServer(Path directory, List<String> flags) {
        boolean old = this == ETCD_3_4 || this == ETCD_3_5;
        List<String> adapted = flags.stream()
                .map(flag -> old ? flag.replace("--watch-progress", "--experimental-watch-progress") : flag)
                .toList();
        return isEtcd() ? new EtcdProcess(etcdVersion, directory, adapted) : new NightjarProcess(directory, flags);
    }

    /** Starts the proxy, if there is one. */
    public Optional<ProxyProcess> startProxy(String upstream, Path directory) {
        try {
            if (hasNginx()) {
                return Optional.of(ProxyProcess.nginx(upstream, directory));
            }
            return hasGrpcProxy() ? Optional.of(ProxyProcess.grpcProxy(upstream, directory)) : Optional.empty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
