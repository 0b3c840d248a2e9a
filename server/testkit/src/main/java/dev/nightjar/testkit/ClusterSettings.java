/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.server.StartupException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a {@link LocalCluster}. Immutable.
 *
 * @param ports the ports of each member
 * @param directory the parent of the data directories, which is kept on close; null for a temporary directory
 * @param flags command-line flags for all members, without leading dashes
 */
public record ClusterSettings(
        List<MemberPorts> ports, @Nullable Path directory, Map<String, String> flags) {

    public ClusterSettings {
        ports = List.copyOf(ports);
        flags = Map.copyOf(flags);
    }

    /** Returns settings for {@code members} members on free ports, with default flags and a temporary directory. */
    public static ClusterSettings of(int members) {
        List<MemberPorts> ports = new ArrayList<>();
        for (int i = 0; i < members; i++) {
            ports.add(MemberPorts.free());
        }
        return new ClusterSettings(ports, null, Map.of());
    }

    /** Returns a copy with a flag set, for example {@code with("snapshot-count", "100")}. */
    public ClusterSettings with(String flag, String value) {
        return with(Map.of(flag, value));
    }

    ClusterSettings with(Map<String, String> overrides) {
        Map<String, String> copy = new HashMap<>(flags);
        copy.putAll(overrides);
        return new ClusterSettings(ports, directory, copy);
    }

    /**
     * The ports of a member, all on the loopback interface.
     *
     * @param advertisedPeerPort the port that peers connect to; differs from {@code peerPort} behind a proxy
     */
    public record MemberPorts(int clientPort, int peerPort, int advertisedPeerPort) {
        private static final ReservedPorts PORTS = new ReservedPorts();

        public MemberPorts(int clientPort, int peerPort) {
            this(clientPort, peerPort, peerPort);
        }

        /** Returns two free ports, which stay reserved until this JVM ends. */
        public static MemberPorts free() {
            return new MemberPorts(PORTS.next(), PORTS.next());
        }

        public String peerUrl() {
            return "http://127.0.0.1:" + advertisedPeerPort;
        }

        public String clientUrl() {
            return "http://127.0.0.1:" + clientPort;
        }
    }

    /** Returns the URLs with the scheme {@code https} if the given certificate flag is set. */
    private String withTlsScheme(String certificateFlag, String urls) {
        return flags.containsKey(certificateFlag) ? urls.replace("http://", "https://") : urls;
    }

    /** Builds the configuration of one member. */
    ServerConfig config(String name, Path dataDirectory, MemberPorts memberPorts, String initialCluster, String state)
            throws StartupException {
        String client = withTlsScheme("cert-file", memberPorts.clientUrl());
        String peer = withTlsScheme("peer-cert-file", memberPorts.peerUrl());
        Map<String, String> all = new HashMap<>(flags);
        all.putAll(Map.of(
                "name", name,
                "data-dir", dataDirectory.toString(),
                "listen-client-urls", client,
                "advertise-client-urls", client,
                "listen-peer-urls", withTlsScheme("peer-cert-file", "http://127.0.0.1:" + memberPorts.peerPort()),
                "initial-advertise-peer-urls", peer,
                "initial-cluster", withTlsScheme("peer-cert-file", initialCluster),
                "initial-cluster-state", state));
        all.putIfAbsent("event-loops", "1");
        boolean hasConsole = ClusterSettings.class.getResource("/dev/nightjar/console/index.html") != null;
        if (!hasConsole || !all.containsKey("enable-console")) { // the shaded jars lack its files
            all.put("enable-console", "false");
        }
        try {
            return ServerConfig.of(all);
        } catch (ConfigException e) {
            throw new StartupException(e.getMessage(), e);
        }
    }
}
