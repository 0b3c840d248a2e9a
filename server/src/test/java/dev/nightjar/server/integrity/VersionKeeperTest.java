/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.integrity;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.api.etcdserverpb.DowngradeRequest;
import dev.nightjar.api.etcdserverpb.DowngradeRequest.DowngradeAction;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.cluster.ClusterVersion;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.ThreeMembers;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Simulates a cluster of mixed versions by letting the members report versions that do not exist. */
@Timeout(120)
class VersionKeeperTest {
    @TempDir
    Path directory;

    private final Map<MemberId, VersionKeeper> keepers = new TreeMap<>();

    private void run(ThreeMembers cluster, MemberId member, String version) {
        keepers.put(member, new VersionKeeper(cluster.node(member), version));
    }

    /** Runs one check on every member and waits for the leader's queries to finish. */
    private void look() {
        for (VersionKeeper keeper : keepers.values()) {
            boolean _ = keeper.look().handle((_, silence) -> silence == null).join();
        }
    }

    private static ClusterVersion version(ThreeMembers cluster, MemberId member) {
        return cluster.node(member).registries().version();
    }

    private void awaitVersion(ThreeMembers cluster, String version) {
        ThreeMembers.await(() -> {
            look();
            return ThreeMembers.ALL.stream()
                    .allMatch(member -> version(cluster, member).current().equals(version));
        });
    }

    private static void downgrade(Node node, String target) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        node.submit(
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
    void upgrade_and_downgrade_complete_with_the_last_member() throws Exception {
        try (ThreeMembers cluster = new ThreeMembers(directory)) {
            MemberId last = ThreeMembers.ALL.getLast();
            ThreeMembers.ALL.forEach(member -> run(cluster, member, "3.8.1"));
            run(cluster, last, "3.7.3");
            look();
            assertThat(version(cluster, last).full()).isEqualTo("3.7.0");
            run(cluster, last, "3.9.0");
            awaitVersion(cluster, "3.8");

            downgrade(cluster.node(last), "3.7");
            awaitVersion(cluster, "3.7");
            ThreeMembers.ALL.forEach(member -> run(cluster, member, "3.7.4"));
            run(cluster, last, "3.8.0");
            look();
            assertThat(version(cluster, last).isLowered()).isTrue();
            run(cluster, last, "3.7.3");
            ThreeMembers.await(() -> {
                look();
                return ThreeMembers.ALL.stream()
                        .noneMatch(member -> version(cluster, member).isLowered());
            });
            assertThat(version(cluster, last).current()).isEqualTo("3.7");
        }
    }

    @Test
    void member_older_than_the_cluster_version_stops() throws Exception {
        try (ThreeMembers cluster = new ThreeMembers(directory)) {
            ThreeMembers.ALL.forEach(member -> run(cluster, member, "3.8.0"));
            awaitVersion(cluster, "3.8");
            MemberId old = ThreeMembers.ALL.getFirst();
            run(cluster, old, "3.7.3");
            look();
            assertThat(cluster.node(old).stopped().join())
                    .hasMessage("invalid downgrade; server version is lower than determined cluster version:"
                            + " server version 3.7.3, cluster version 3.8.0");
        }
    }
}
