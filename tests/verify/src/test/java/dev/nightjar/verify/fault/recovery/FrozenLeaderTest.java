/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.recovery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.api.etcdserverpb.StatusRequest;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.Cluster;
import dev.nightjar.verify.driver.ServerHttp;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.ServerUnderTest;
import dev.nightjar.verify.driver.SmallDisk;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Freezes the leader's real file system with {@code fsfreeze}, or fills it from outside the server. */
@Timeout(value = 5, unit = TimeUnit.MINUTES)
@Tag("faults")
class FrozenLeaderTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    @Test
    void leader_with_a_frozen_or_full_disk_is_replaced_and_rejoins(@TempDir Path directory) {
        assumeTrue(SmallDisk.isSupported(), "needs root on Linux");
        try (Cluster cluster = Cluster.startWithFaultInjection(
                ServerKind.NIGHTJAR, directory, 3, "--heartbeat-interval=50", "--election-timeout=500")) {
            int leader = cluster.leader();
            cluster.disk(leader).orElseThrow().freeze();
            assertReplacedUntilRepaired(cluster, leader, "is stalled");

            leader = cluster.leader();
            cluster.disk(leader).orElseThrow().fill();
            assertReplacedUntilRepaired(cluster, leader, "the disk is full");
            cluster.awaitConvergence();
        }
    }

    private static void assertReplacedUntilRepaired(Cluster cluster, int leader, String reason) {
        ServerUnderTest server = cluster.server(leader);
        long id = cluster.id(leader);
        int follower = (leader + 1) % cluster.size();

        Await.untilSuccess("a write", TIMEOUT, () -> cluster.api(follower).put("key", "first"));
        Await.until("another leader", TIMEOUT, () -> {
            long current = cluster.api(follower)
                    .maintenance()
                    .status(StatusRequest.getDefaultInstance())
                    .getLeader();
            return current != 0 && current != id;
        });
        Await.untilSuccess(
                "a write under the new leader",
                TIMEOUT,
                () -> cluster.api(follower).put("key", "second"));
        Await.until(
                "a failed health check",
                TIMEOUT,
                () -> ServerHttp.get(server, "/health").body().contains(reason));
        server.output().await("the member cannot write", TIMEOUT);
        assertThat(ServerHttp.get(cluster.server(follower), "/health").statusCode())
                .isEqualTo(200);

        cluster.disk(leader).orElseThrow().repair();
        Await.until(
                "a passing health check",
                TIMEOUT,
                () -> ServerHttp.get(server, "/health").statusCode() == 200);
    }
}
