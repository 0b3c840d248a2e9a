/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.server.StartupException;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.ServerConfig;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link LocalCluster} is started with; a value.
 *
 * @param places where its members listen, one for each
 * @param directory of their data, which is kept for the next time; null for a temporary one
 * @param flags of the command line for all members, without the dashes
 */
public record ClusterSettings(List<Place> places, @Nullable Path directory, Map<String, String> flags) {

    public ClusterSettings {
        places = List.copyOf(places);
        flags = Map.copyOf(flags);
    }

    /** So many members on free ports, with the usual flags and a temporary directory. */
    public static ClusterSettings of(int members) {
        List<Place> places = new ArrayList<>();
        for (int i = 0; i < members; i++) {
            places.add(Place.free());
        }
        return new ClusterSettings(places, null, Map.of());
    }

    /** The same with one flag more, such as {@code "snapshot-count", "100"}. */
    public ClusterSettings with(String flag, String value) {
        Map<String, String> more = new HashMap<>(flags);
        more.put(flag, value);
        return new ClusterSettings(places, directory, more);
    }

    /** The two ports of a member on this machine. */
    public record Place(int clientPort, int peerPort) {
        private static final ReservedPorts PORTS = new ReservedPorts();

        /** Returns two free ports, which stay reserved until this JVM ends. */
        public static Place free() {
            return new Place(PORTS.next(), PORTS.next());
        }

        /** Where other members reach it. */
        public String peerUrl() {
            return "http://127.0.0.1:" + peerPort;
        }

        /** Where clients reach it. */
        public String clientUrl() {
            return "http://127.0.0.1:" + clientPort;
        }
    }

    /** URLs as they are with TLS, if there is a certificate for it. */
    private String secured(String certificate, String urls) {
        return flags.containsKey(certificate) ? urls.replace("http://", "https://") : urls;
    }

    /** The configuration of one member. */
    ServerConfig config(String name, Path dataDirectory, Place place, String initialCluster, String state)
            throws StartupException {
        String client = secured("cert-file", place.clientUrl());
        String peer = secured("peer-cert-file", place.peerUrl());
        Map<String, String> all = new HashMap<>(flags);
        all.putAll(Map.of(
                "name", name,
                "data-dir", dataDirectory.toString(),
                "listen-client-urls", client,
                "advertise-client-urls", client,
                "listen-peer-urls", peer,
                "initial-advertise-peer-urls", peer,
                "initial-cluster", secured("peer-cert-file", initialCluster),
                "initial-cluster-state", state));
        try {
            return ServerConfig.of(all);
        } catch (ConfigException e) {
            throw new StartupException(e.getMessage(), e);
        }
    }
}
