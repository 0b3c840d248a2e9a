/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.deploy;

import dev.nightjar.verify.driver.Ports;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Stands in for a container network: loopback addresses, free ports, and a hosts file that the members use instead of
 * DNS. Needs Linux, where all of 127.0.0.0/8 is local. Not thread-safe.
 */
final class ContainerNetwork {
    private final Path hostsFile;
    private final Map<String, String> addressesByName = new TreeMap<>(Map.of("localhost", "127.0.0.1"));
    private final Map<Integer, Integer> ports = new HashMap<>();
    private int addressCount;

    ContainerNetwork(Path directory) throws IOException {
        hostsFile = directory.resolve("hosts");
        writeHostsFile();
    }

    /** Returns an address that no container has had before. */
    String newAddress() {
        addressCount++;
        return "127.0.1." + addressCount;
    }

    /** Returns the free port that replaces {@code declaredPort} in all containers. */
    int port(int declaredPort) {
        return ports.computeIfAbsent(declaredPort, _ -> Ports.free());
    }

    void register(String hostName, String address) throws IOException {
        addressesByName.put(hostName, address);
        writeHostsFile();
    }

    void unregister(String hostName) throws IOException {
        addressesByName.remove(hostName);
        writeHostsFile();
    }

    /** Returns the JVM option that selects the hosts file. The JVM reads the file again for each lookup. */
    String resolverOption() {
        return "-Djdk.net.hosts.file=" + hostsFile;
    }

    private void writeHostsFile() throws IOException {
        List<String> lines = addressesByName.entrySet().stream()
                .map(entry -> entry.getValue() + " " + entry.getKey())
                .toList();
        Path next = Files.write(hostsFile.resolveSibling("hosts.next"), lines);
        Files.move(next, hostsFile, StandardCopyOption.ATOMIC_MOVE);
    }
}
