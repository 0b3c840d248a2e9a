/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.overload;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.Cluster;
import dev.nightjar.verify.driver.ServerHttp;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.ServerUnderTest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The members of a cluster whose leased keys have reached their memory limit. */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("memory")
class StateLimitTest {
    private static final int KEY_BYTES = 900;

    private final Cluster cluster;

    StateLimitTest(@TempDir Path directory) {
        cluster = Cluster.start(
                ServerKind.NIGHTJAR, directory, 3, "-Xmx128m", "--snapshot-count=20", "--snapshot-catchup-entries=5");
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    @Test
    void follower_installs_a_snapshot_next_to_its_old_state_and_then_frees_that() {
        int leader = cluster.leader();
        ApiClient api = cluster.api(leader);
        ServerUnderTest follower = cluster.server((leader + 1) % 3);
        ManyKeys.writeUntilOutOfMemory(api, KEY_BYTES, api.grant(3600));
        cluster.awaitConvergence();
        long oneStateBytes = follower.liveHeapBytes().orElseThrow();

        follower.kill();
        for (int i = 0; i < 200; i++) {
            api.put("other", "value");
        }
        follower.start();

        cluster.awaitConvergence();
        assertThat(ServerHttp.metric(follower, "etcd_snap_db_save_total_duration_seconds_count"))
                .isPositive();
        Await.until(
                "the old state is freed",
                Duration.ofMinutes(1),
                () -> follower.liveHeapBytes().orElseThrow() < oneStateBytes * 5 / 4);
    }

    @Test
    void small_read_replica_fails_its_health_check_instead_of_limiting_the_cluster() {
        ServerUnderTest replica = cluster.server(cluster.addReplica());
        replica.kill();
        replica.launchWith("--memory-budget-bytes=" + (64 << 20));
        replica.output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT);
        awaitHealth(replica, 200);
        ApiClient api = cluster.api(0);

        ManyKeys.writeUntilOutOfMemory(api, KEY_BYTES, api.grant(3600));

        replica.output().await("the read replica needs more memory", Duration.ofMinutes(1));
        awaitHealth(replica, 503);
    }

    private static void awaitHealth(ServerUnderTest server, int status) {
        Await.until(
                "health status " + status,
                Duration.ofMinutes(1),
                () -> ServerHttp.get(server, "/health").statusCode() == status);
    }
}
