/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest.DowngradeAction;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A downgrade requested from one member takes effect on all members. */
@OnEveryServer(ClusterSize.ONE)
@Timeout(300)
@Tag("operations")
class ClusterDowngradeTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final Path directory;
    private final Cluster cluster;

    ClusterDowngradeTest(ServerKind kind) throws IOException {
        directory = FreshServer.newDirectory();
        cluster = Cluster.start(kind, directory, 3);
    }

    @AfterEach
    void stop() {
        cluster.close();
        FreshServer.deleteTree(directory);
    }

    private String downgrade(int member, DowngradeAction action) {
        return cluster.api(member)
                .maintenance()
                .downgrade(DowngradeRequest.newBuilder()
                        .setAction(action)
                        .setVersion("3.6")
                        .build())
                .getVersion();
    }

    private StatusResponse status(int member) {
        return cluster.api(member).maintenance().status(StatusRequest.getDefaultInstance());
    }

    private void awaitVersion(String version) {
        Await.until(
                version + " on all members",
                TIMEOUT,
                () -> IntStream.range(0, cluster.size())
                        .allMatch(member -> status(member).getStorageVersion().equals(version)
                                && ServerHttp.get(cluster.server(member), "/version")
                                        .body()
                                        .contains("\"etcdcluster\":\"" + version + "\"")));
    }

    @Test
    void downgrade_is_visible_on_every_member_and_can_be_cancelled() {
        awaitVersion("3.7.0");
        int follower = (cluster.leader() + 1) % cluster.size();
        assertThat(downgrade(follower, DowngradeAction.VALIDATE)).isEqualTo("3.7");
        assertThat(downgrade(follower, DowngradeAction.ENABLE)).isEqualTo("3.7");
        awaitVersion("3.6.0");
        for (int member = 0; member < cluster.size(); member++) {
            assertThat(status(member).getDowngradeInfo().getEnabled()).isTrue();
            assertThat(status(member).getDowngradeInfo().getTargetVersion()).isEqualTo("3.6.0");
            assertThat(status(member).getVersion()).startsWith("3.7.");
        }
        assertThat(downgrade(cluster.leader(), DowngradeAction.CANCEL)).isEqualTo("3.6");
        awaitVersion("3.7.0");
        assertThat(status(follower).getDowngradeInfo().getEnabled()).isFalse();
    }
}
