/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import dev.nightjar.integration.support.check.WatchChecks;
import dev.nightjar.integration.support.driver.EtcdProcess.EtcdFollower;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** The server implementations and topologies that a test can run on. */
public enum ServerKind {
    /** A single Nightjar member, from the classes of this build. */
    NIGHTJAR,
    /** A follower in a three-member Nightjar cluster, which exercises forwarding and ReadIndex. */
    CLUSTER,
    /** Like {@link #CLUSTER}, with peer TLS. */
    SECURE_CLUSTER,
    /** A single etcd member. Running on it validates the test itself. */
    ETCD,
    /** A follower in a three-member etcd cluster. */
    ETCD_CLUSTER;

    /** System property: absent or {@code false} = Nightjar, {@code true} = Nightjar and etcd, {@code only} = etcd. */
    public static final String PEER_PROPERTY = "nightjar.integration.peer";

    /** System property: comma-separated kinds. Each test runs on those that it supports. */
    public static final String KINDS_PROPERTY = "nightjar.integration.kinds";

    public boolean isEtcd() {
        return this == ETCD || this == ETCD_CLUSTER;
    }

    public boolean isNightjar() {
        return !isEtcd();
    }

    /** Returns the watch guarantees that hold on this kind of server. */
    public WatchChecks watchChecks() {
        return isEtcd() ? WatchChecks.ETCD : WatchChecks.ALL;
    }

    /** Returns whether the server is a follower in a three-member cluster. */
    public boolean isCluster() {
        return this != NIGHTJAR && this != ETCD;
    }

    /**
     * Creates a server, not yet started, with its files under {@code directory} and {@code flags} added to the
     * defaults.
     */
    public ServerUnderTest newServer(Path directory, List<String> flags) {
        return switch (this) {
            case NIGHTJAR -> new NightjarProcess(directory, flags);
            case ETCD -> new EtcdProcess(directory, flags);
            case CLUSTER -> new LocalServer(3, directory, flags);
            case SECURE_CLUSTER -> new LocalServer(3, directory, withCertificates(directory, flags));
            case ETCD_CLUSTER -> EtcdFollower.of(directory, flags);
        };
    }

    /**
     * Like {@link #newServer}, for a test that needs only the API. A single Nightjar member then runs in this JVM, which saves
     * seconds of CPU time, unless the build names a command for it.
     */
    public ServerUnderTest newLocalServer(Path directory, List<String> flags) {
        return this == NIGHTJAR && System.getProperty(NightjarProcess.COMMAND_PROPERTY) == null
                ? new LocalServer(1, directory, flags)
                : newServer(directory, flags);
    }

    private static List<String> withCertificates(Path directory, List<String> flags) {
        CertificateFiles files = new CertificateFiles(directory.resolve("peers"));
        return Stream.concat(
                        flags.stream(),
                        Stream.of(
                                "--peer-cert-file=" + files.certificate("member"),
                                "--peer-key-file=" + files.key("member"),
                                "--peer-trusted-ca-file=" + files.authority(),
                                "--peer-client-cert-auth"))
                .toList();
    }

    /** Returns the single-member kinds selected for this build. */
    public static List<ServerKind> selected() {
        return selected(ClusterSize.ONE).toList();
    }

    /** Returns the kinds selected for this build, restricted to the given cluster sizes. */
    public static Stream<ServerKind> selected(ClusterSize clusterSize) {
        String named = System.getProperty(KINDS_PROPERTY, "");
        return named.isEmpty()
                ? Stream.of(values()).filter(kind -> kind.isEnabled() && clusterSize.includesByDefault(kind))
                : Stream.of(named.split(",", -1))
                        .map(ServerKind::valueOf)
                        .filter(kind -> !kind.isCluster() || clusterSize != ClusterSize.ONE);
    }

    private boolean isEnabled() {
        String peer = System.getProperty(PEER_PROPERTY, "false");
        return switch (peer) {
            case "false" -> isNightjar();
            case "true" -> true;
            case "only" -> isEtcd();
            default ->
                throw new IllegalArgumentException(PEER_PROPERTY + " must be false, true or only, but is " + peer);
        };
    }
}
