/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.server.StartupException;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.ServerConfig;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Derives the configurations of a {@link DevCluster}'s members from their ports and from shared server flags. */
final class DevClusterConfig {
    record Ports(int client, int peer) {}

    private DevClusterConfig() {}

    /**
     * Returns one configuration per member. A listener uses TLS if the flags give it a certificate.
     *
     * @param flags server flags by name, which apply to every member
     * @throws ConfigException if a flag is invalid or cannot be shared by the members
     */
    static List<ServerConfig> forMembers(Path directory, List<Ports> ports, Map<String, String> flags)
            throws ConfigException {
        for (String flag : flags.keySet()) {
            requireShareable(flag);
        }
        String clientPrefix = urlPrefix(flags, "");
        String peerPrefix = urlPrefix(flags, "peer-");
        String initialCluster = IntStream.range(0, ports.size())
                .mapToObj(i -> "m" + i + "=" + peerPrefix + ports.get(i).peer())
                .collect(Collectors.joining(","));
        List<ServerConfig> configs = new ArrayList<>();
        for (int i = 0; i < ports.size(); i++) {
            String clientUrl = clientPrefix + ports.get(i).client();
            String peerUrl = peerPrefix + ports.get(i).peer();
            Map<String, String> member = new HashMap<>(flags);
            member.putAll(Map.of(
                    "name", "m" + i,
                    "data-dir", directory.resolve("m" + i).toString(),
                    "listen-client-urls", clientUrl,
                    "advertise-client-urls", clientUrl,
                    "listen-peer-urls", peerUrl,
                    "initial-advertise-peer-urls", peerUrl,
                    "initial-cluster", initialCluster));
            configs.add(ServerConfig.of(member));
        }
        return configs;
    }

    private static void requireShareable(String flag) throws ConfigException {
        String reason = switch (flag) {
            case "name" -> "the members are named m0, m1 and so on";
            case "wal-dir" -> "each member keeps its Raft log under --data-dir";
            case "listen-client-urls", "advertise-client-urls", "listen-peer-urls", "initial-advertise-peer-urls" ->
                "use --base-port to choose the ports";
            case "listen-client-http-urls", "listen-metrics-urls" ->
                "each member serves HTTP and /metrics on its client port";
            case "initial-cluster", "initial-cluster-state", "force-new-cluster" -> "use --members to size the cluster";
            case "config-file" -> "a file configures a single member; pass the settings as flags";
            case "version" -> "use 'nightjar version'";
            default -> flag.startsWith("discovery-") ? "the members need no discovery" : "";
        };
        if (!reason.isEmpty()) {
            throw new ConfigException("--" + flag + " does not apply to dev-cluster: " + reason);
        }
    }

    private static String urlPrefix(Map<String, String> flags, String flagPrefix) {
        boolean tls = !flags.getOrDefault(flagPrefix + "cert-file", "").isEmpty()
                || Boolean.parseBoolean(flags.get(flagPrefix + "auto-tls"));
        return (tls ? "https" : "http") + "://127.0.0.1:";
    }

    /** Returns free ports. Keeps each socket open until all are bound, so that the ports differ. */
    static List<Ports> freePorts(int members) throws StartupException {
        if (members == 0) {
            return new ArrayList<>();
        }
        try (ServerSocket client = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                ServerSocket peer = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            List<Ports> ports = freePorts(members - 1);
            ports.add(new Ports(client.getLocalPort(), peer.getLocalPort()));
            return ports;
        } catch (IOException e) {
            throw new StartupException("no free port: " + e.getMessage(), e);
        }
    }
}
