/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.driver;

import dev.nightjar.verify.check.WatchChecks;
import dev.nightjar.verify.driver.EtcdProcess.EtcdFollower;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** The servers that a scenario can run on; stateless, any thread. */
public enum ServerKind {
    /** The server of this project, from the classes of this build. */
    NIGHTJAR,
    /** One of three of these that does not lead: it answers with the help of the others, or by their leave. */
    CLUSTER,
    /** The same with TLS between the members. */
    SECURE_CLUSTER,
    /** A real etcd: it proves the scenario, not the server. */
    ETCD,
    /** One of three of these that does not lead. */
    ETCD_CLUSTER;

    /** System property: absent or {@code false} = Nightjar, {@code true} = Nightjar and etcd, {@code only} = etcd. */
    public static final String PEER_PROPERTY = "nightjar.verify.peer";

    /** System property: the names of kinds, with commas between; scenarios run on all of these that make sense. */
    public static final String KINDS_PROPERTY = "nightjar.verify.kinds";

    public boolean isEtcd() {
        return this == ETCD || this == ETCD_CLUSTER;
    }

    public boolean isNightjar() {
        return !isEtcd();
    }

    /** The guarantees that watches have on this kind of server. */
    public WatchChecks watchChecks() {
        return isEtcd() ? WatchChecks.ETCD : WatchChecks.ALL;
    }

    /** Whether this is one of three members, and no leader. */
    public boolean isCluster() {
        return this != NIGHTJAR && this != ETCD;
    }

    /**
     * A server, not yet started, whose files are all below {@code directory}; {@code flags} are added to the usual
     * ones.
     */
    public ServerUnderTest on(Path directory, List<String> flags) {
        return switch (this) {
            case NIGHTJAR -> new NightjarProcess(directory, flags);
            case ETCD -> new EtcdProcess(directory, flags);
            case CLUSTER -> new LocalFollower(directory, flags);
            case SECURE_CLUSTER -> new LocalFollower(directory, withCertificates(directory, flags));
            case ETCD_CLUSTER -> EtcdFollower.of(directory, flags);
        };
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

    /** The kinds of one member that scenarios run on in this build. */
    public static List<ServerKind> selected() {
        return selected(Members.ONE).toList();
    }

    /** The kinds that scenarios run on in this build. */
    public static Stream<ServerKind> selected(Members members) {
        String named = System.getProperty(KINDS_PROPERTY, "");
        return named.isEmpty()
                ? Stream.of(values()).filter(kind -> kind.isAskedFor() && members.usuallyInclude(kind))
                : Stream.of(named.split(",", -1))
                        .map(ServerKind::valueOf)
                        .filter(kind -> !kind.isCluster() || members != Members.ONE);
    }

    private boolean isAskedFor() {
        String peer = System.getProperty(PEER_PROPERTY, "false");
        return switch (peer) {
            case "false" -> isNightjar();
            case "true" -> true;
            case "only" -> isEtcd();
            default -> throw new IllegalArgumentException(PEER_PROPERTY + " is false, true or only, not " + peer);
        };
    }
}
