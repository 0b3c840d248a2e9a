/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.cluster;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.StringJoiner;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * A server program that accepts etcd's flags. Every cluster consists of new processes with empty data directories.
 *
 * @param dataRoot where data directories are created
 */
public record LocalTarget(String label, Path program, Path dataRoot) implements Target {
    /** The largest quota that etcd recommends. The default of 2 GiB is too small for ten million keys. */
    private static final long QUOTA_BYTES = 8L << 30;

    @Override
    public boolean isLocal() {
        return true;
    }

    @Override
    public String version() throws IOException {
        Process process = new ProcessBuilder(program.toString(), "--version")
                .redirectErrorStream(true)
                .start();
        try (BufferedReader output = process.inputReader(StandardCharsets.UTF_8)) {
            // Nightjar prints the version of etcd that it implements before its own.
            return output.lines()
                    .filter(line -> line.matches("(etcd|Nightjar) Version: .*"))
                    .reduce((_, last) -> last)
                    .orElseThrow(
                            () -> new IOException(program + " --version does not print a version of etcd or Nightjar"))
                    .split(": ", 2)[1];
        }
    }

    @Override
    public Cluster open(ClusterSpec spec) throws IOException, InterruptedException {
        Path directory = dataRoot.resolve("cluster-" + UUID.randomUUID());
        Cluster cluster = new LocalCluster(configure(spec, directory), directory);
        Files.createDirectories(directory);
        try {
            for (Member member : cluster.members()) {
                member.start();
            }
            for (Member member : cluster.members()) {
                member.awaitReady();
            }
            return cluster;
        } catch (IOException | InterruptedException | RuntimeException e) {
            cluster.close();
            throw e;
        }
    }

    private List<Member> configure(ClusterSpec spec, Path directory) throws IOException {
        int[] peerPorts = new int[spec.members()];
        String[] advertised = new String[spec.members()];
        StringJoiner initialCluster = new StringJoiner(",");
        for (int i = 0; i < spec.members(); i++) {
            peerPorts[i] = Ports.free();
            advertised[i] = url(spec.advertisedPeerPort().applyAsInt(peerPorts[i]));
            initialCluster.add("m" + i + "=" + advertised[i]);
        }
        List<Member> members = new ArrayList<>();
        for (int i = 0; i < spec.members(); i++) {
            int clientPort = Ports.free();
            List<String> command = new ArrayList<>(List.of(
                    program.toString(),
                    "--name=m" + i,
                    "--data-dir=" + directory.resolve("m" + i),
                    "--listen-client-urls=" + url(clientPort),
                    "--advertise-client-urls=" + url(clientPort),
                    "--listen-peer-urls=" + url(peerPorts[i]),
                    "--initial-advertise-peer-urls=" + advertised[i],
                    "--initial-cluster=" + initialCluster,
                    "--quota-backend-bytes=" + QUOTA_BYTES));
            command.addAll(spec.flags());
            members.add(new Member(command, clientPort, directory.resolve("m" + i + ".log")));
        }
        return members;
    }

    private static String url(int port) {
        return "http://127.0.0.1:" + port;
    }

    private static final class LocalCluster extends Cluster {
        private final List<Member> members;
        private final Path directory;

        LocalCluster(List<Member> members, Path directory) {
            super(members.stream().map(Member::endpoint).toList());
            this.members = List.copyOf(members);
            this.directory = directory;
        }

        @Override
        public List<Member> members() {
            return members;
        }

        @Override
        void cleanUp() throws IOException {
            members.forEach(Member::kill);
            try (Stream<Path> files = Files.walk(directory)) {
                for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(file);
                }
            }
        }
    }
}
