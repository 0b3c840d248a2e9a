/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import dev.nightjar.proto.v1.AddReplicaRequest;
import dev.nightjar.proto.v1.AdminGrpc;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A server program that accepts etcd's flags. Every cluster consists of new processes with empty data directories.
 *
 * @param dataRoot where data directories are created
 */
public record LocalTarget(String label, Path program, Path dataRoot) implements Target {
    public static final String NIGHTJAR = "Nightjar";

    /** The largest quota that etcd recommends. Most scenarios never compact, so the default of 2 GiB can be too small. */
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
        ProcessGroup processes = new ProcessGroup(dataRoot);
        Cgroups cgroups = new Cgroups();
        List<Member> members = configure(spec, processes.directory(), cgroups);
        processes.addAll(members);
        Cluster cluster = new LocalCluster(members, processes, cgroups);
        if (spec.manualStart()) {
            return cluster;
        }
        try {
            start(cluster.members().subList(0, spec.members()));
            for (Member replica : cluster.members().subList(spec.members(), cluster.size())) {
                try (Client client = cluster.connect(0)) {
                    Client.await(client.call(
                            AdminGrpc.getAddReplicaMethod(),
                            AddReplicaRequest.newBuilder()
                                    .addPeerUrls(replica.peerUrl())
                                    .build()));
                }
                start(List.of(replica));
            }
            return cluster;
        } catch (IOException | InterruptedException | RuntimeException e) {
            cluster.members().forEach(Member::kill); // so that closing does not report the same failure
            cluster.close();
            throw e;
        }
    }

    private static void start(List<Member> members) throws IOException, InterruptedException {
        for (Member member : members) {
            member.start();
        }
        for (Member member : members) {
            member.awaitReady();
        }
    }

    private List<Member> configure(ClusterSpec spec, Path directory, Cgroups cgroups) throws IOException {
        int size = spec.members() + spec.replicas();
        String[] peerUrls = new String[size];
        List<String> peers = new ArrayList<>();
        for (int i = 0; i < size; i++) {
            peerUrls[i] = url(spec, Ports.free());
            peers.add("m" + i + "=" + peerUrls[i]);
        }
        List<String> tlsFlags = spec.mutualTls() ? Certificates.INSTANCE.install(directory) : List.of();
        ChannelCredentials credentials =
                spec.mutualTls() ? Certificates.INSTANCE.clientCredentials() : InsecureChannelCredentials.create();
        List<Member> members = new ArrayList<>();
        for (int i = 0; i < size; i++) {
            int clientPort = Ports.free();
            List<String> command = new ArrayList<>(List.of(
                    program.toString(),
                    "--name=m" + i,
                    "--data-dir=" + directory.resolve("m" + i),
                    "--listen-client-urls=" + url(spec, clientPort),
                    "--advertise-client-urls=" + url(spec, clientPort),
                    "--listen-peer-urls=" + peerUrls[i],
                    "--initial-advertise-peer-urls=" + peerUrls[i],
                    "--initial-cluster=" + String.join(",", peers.subList(0, Math.max(spec.members(), i + 1))),
                    "--quota-backend-bytes=" + QUOTA_BYTES));
            if (i >= spec.members()) {
                command.addAll(List.of("--initial-cluster-state=existing", "--read-replica"));
            }
            List<String> limit = spec.memoryLimitMib() > 0 ? cgroups.limit(spec.memoryLimitMib()) : List.of();
            command.addAll(0, limit);
            List<String> tool = new ArrayList<>(limit);
            tool.add((label.equals(NIGHTJAR) ? program : program.resolveSibling("etcdutl")).toString());
            command.addAll(tlsFlags);
            command.addAll(spec.flags());
            members.add(new Member(
                    command,
                    tool,
                    URI.create(url(spec, clientPort)),
                    credentials,
                    peerUrls[i],
                    directory.resolve("m" + i)));
        }
        return members;
    }

    private static String url(ClusterSpec spec, int port) {
        return (spec.mutualTls() ? "https" : "http") + "://127.0.0.1:" + port;
    }

    private static final class LocalCluster extends Cluster {
        private final List<Member> members;
        private final ProcessGroup processes;
        private final Cgroups cgroups;

        LocalCluster(List<Member> members, ProcessGroup processes, Cgroups cgroups) {
            super(members.stream().map(Member::endpoint).toList());
            this.members = List.copyOf(members);
            this.processes = processes;
            this.cgroups = cgroups;
        }

        @Override
        public List<Member> members() {
            return members;
        }

        @Override
        void cleanUp() throws IOException {
            try {
                processes.close();
            } finally {
                cgroups.close();
            }
        }
    }
}
