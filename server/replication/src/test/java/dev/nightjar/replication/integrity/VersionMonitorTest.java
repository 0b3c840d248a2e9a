/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.integrity;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest.DowngradeAction;
import dev.nightjar.replication.Node;
import dev.nightjar.replication.ThreeNodeCluster;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.cluster.ClusterVersion;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Simulates upgrades by letting the members run versions that do not exist. */
@Timeout(120)
class VersionMonitorTest {
    @TempDir
    Path directory;

    private final Map<MemberId, VersionMonitor> monitors = new TreeMap<>();

    private void runVersion(ThreeNodeCluster cluster, MemberId member, String version) {
        Node node = cluster.node(member);
        monitors.put(
                member,
                new VersionMonitor(
                        node.raft, node.state.registries, node.replication.writes, node.stopped()::complete, version));
    }

    private void checkAll() {
        monitors.values().forEach(VersionMonitor::check);
    }

    private static ClusterVersion version(ThreeNodeCluster cluster, MemberId member) {
        return cluster.node(member).state.registries.version();
    }

    private void awaitVersion(ThreeNodeCluster cluster, String version) {
        ThreeNodeCluster.await(() -> {
            checkAll();
            return ThreeNodeCluster.ALL.stream()
                    .allMatch(member -> version(cluster, member).current().equals(version));
        });
    }

    private static void downgrade(Node node, String target) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        node.replication.writes.submit(
                CommandType.DOWNGRADE,
                DowngradeRequest.newBuilder()
                        .setAction(DowngradeAction.ENABLE)
                        .setVersion(target)
                        .build()
                        .toByteArray(),
                result -> done.complete(null));
        done.join();
    }

    @Test
    void upgrade_and_downgrade_complete_once_the_members_run_the_version() throws Exception {
        try (ThreeNodeCluster cluster = new ThreeNodeCluster(directory)) {
            MemberId last = ThreeNodeCluster.ALL.getLast();
            ThreeNodeCluster.ALL.forEach(member -> runVersion(cluster, member, "3.8.1"));
            awaitVersion(cluster, "3.8");

            downgrade(cluster.node(last), "3.7");
            awaitVersion(cluster, "3.7");
            checkAll();
            assertThat(version(cluster, last).isDowngrading()).isTrue();
            ThreeNodeCluster.ALL.forEach(member -> runVersion(cluster, member, "3.7.4"));
            ThreeNodeCluster.await(() -> {
                checkAll();
                return ThreeNodeCluster.ALL.stream()
                        .noneMatch(member -> version(cluster, member).isDowngrading());
            });
            assertThat(version(cluster, last).current()).isEqualTo("3.7");
        }
    }

    @Test
    void member_older_than_the_cluster_version_stops() throws Exception {
        try (ThreeNodeCluster cluster = new ThreeNodeCluster(directory)) {
            ThreeNodeCluster.ALL.forEach(member -> runVersion(cluster, member, "3.8.0"));
            awaitVersion(cluster, "3.8");
            MemberId old = ThreeNodeCluster.ALL.getFirst();
            runVersion(cluster, old, "3.7.3");
            checkAll();
            assertThat(cluster.node(old).stopped().join())
                    .hasMessage("invalid downgrade; server version is lower than determined cluster version:"
                            + " server version 3.7.3, cluster version 3.8.0");
        }
    }
}
