/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.server.StartupException;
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

/**
 * Derives the configurations of a {@link DevCluster}'s members from their ports and from shared server flags. A
 * listener uses TLS if the flags give it a certificate. Immutable.
 */
final class DevClusterConfig {
    static final int MAX_REPLICAS = 8;

    record Ports(int client, int peer) {}

    private final Path directory;
    private final List<Ports> replicaPorts;
    private final Map<String, String> flags;
    private final String initialCluster;
    private final List<ServerConfig> voters;

    /**
     * @param flags server flags by name, which apply to every member
     * @throws ConfigException if a flag is invalid or cannot be shared by the members
     */
    DevClusterConfig(Path directory, List<Ports> voterPorts, List<Ports> replicaPorts, Map<String, String> flags)
            throws ConfigException {
        for (String flag : flags.keySet()) {
            requireShareable(flag);
        }
        this.directory = directory;
        this.replicaPorts = List.copyOf(replicaPorts);
        this.flags = Map.copyOf(flags);
        this.initialCluster = IntStream.range(0, voterPorts.size())
                .mapToObj(i -> "m" + i + "=" + peerUrl(voterPorts.get(i)))
                .collect(Collectors.joining(","));
        List<ServerConfig> configs = new ArrayList<>();
        for (int i = 0; i < voterPorts.size(); i++) {
            configs.add(member("m" + i, voterPorts.get(i), Map.of("initial-cluster", initialCluster)));
        }
        this.voters = List.copyOf(configs);
    }

    List<ServerConfig> voters() {
        return voters;
    }

    int replicaCount() {
        return replicaPorts.size();
    }

    static String replicaName(int index) {
        return "r" + index;
    }

    Path replicaDirectory(int index) {
        return directory.resolve(replicaName(index));
    }

    String replicaPeerUrl(int index) {
        return peerUrl(replicaPorts.get(index));
    }

    ServerConfig replica(int index) throws ConfigException {
        String name = replicaName(index);
        return member(
                name,
                replicaPorts.get(index),
                Map.of(
                        "initial-cluster", initialCluster + "," + name + "=" + replicaPeerUrl(index),
                        "initial-cluster-state", "existing",
                        "read-replica", "true"));
    }

    private ServerConfig member(String name, Ports ports, Map<String, String> bootstrapFlags) throws ConfigException {
        String clientUrl = urlPrefix("") + ports.client();
        Map<String, String> member = new HashMap<>(flags);
        member.putAll(bootstrapFlags);
        member.putAll(Map.of(
                "name",
                name,
                "data-dir",
                directory.resolve(name).toString(),
                "listen-client-urls",
                clientUrl,
                "advertise-client-urls",
                clientUrl,
                "listen-peer-urls",
                peerUrl(ports),
                "initial-advertise-peer-urls",
                peerUrl(ports)));
        return ServerConfig.of(member);
    }

    private String peerUrl(Ports ports) {
        return urlPrefix("peer-") + ports.peer();
    }

    private static void requireShareable(String flag) throws ConfigException {
        String reason = switch (flag) {
            case "name" -> "the members are named m0, m1 and so on";
            case "read-replica" -> "use --replicas to add read replicas";
            case "audit-log" -> "the members cannot share one file";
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

    private String urlPrefix(String flagPrefix) {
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
