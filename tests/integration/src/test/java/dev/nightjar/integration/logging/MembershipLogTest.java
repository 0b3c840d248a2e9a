/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.logging;

import static dev.nightjar.integration.support.driver.ServerUnderTest.START_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Bitnami's entry point starts a member and reads its log until a line says whether the cluster still accepts it. */
@OnEveryServer(ClusterSize.ONE)
@Tag("operations")
class MembershipLogTest {
    private static final String ACCEPTED = "established TCP streaming connection with remote peer";
    private static final String REMOVED = "the member has been permanently removed from the cluster";

    private final ServerKind kind;

    MembershipLogTest(ServerKind kind) {
        this.kind = kind;
    }

    @Test
    void log_tells_a_current_member_from_a_removed_and_a_foreign_one() throws IOException {
        Path directory = FreshServer.newDirectory();
        try (Cluster cluster = Cluster.start(kind, directory, 3, "--strict-reconfig-check=false")) {
            int leader = cluster.leader();
            int follower = (leader + 1) % 3;
            MemberRemoveRequest removal =
                    MemberRemoveRequest.newBuilder().setID(cluster.id(follower)).build();
            ServerUnderTest member = cluster.server(follower);

            member.kill();
            member.launch();
            member.output().await(ACCEPTED, START_TIMEOUT);
            member.kill();
            assertThat(member.output().lines())
                    .noneMatch(line -> line.contains(REMOVED) || line.contains("ID mismatch"));

            Await.untilSuccess("both other members have applied the removal", START_TIMEOUT, () -> {
                if (memberCount(cluster, leader) == 3) {
                    var _ = cluster.api(leader).cluster().memberRemove(removal);
                }
                assertThat(memberCount(cluster, leader)).isEqualTo(2);
                assertThat(memberCount(cluster, (leader + 2) % 3)).isEqualTo(2);
            });
            member.launch();
            member.output().await(REMOVED, START_TIMEOUT);
            member.kill();
            assertThat(member.output().lines()).noneMatch(line -> line.contains(ACCEPTED));

            // Another token changes the IDs of the cluster and of all members.
            FreshServer.deleteTree(member.dataDirectory());
            member.launchWith("--initial-cluster-token=other");
            member.output().await("\"error\":\"cluster ID mismatch\"", START_TIMEOUT);
            assertThat(member.output().lines()).noneMatch(line -> line.contains(ACCEPTED));
        }
        FreshServer.deleteTree(directory);
    }

    private static int memberCount(Cluster cluster, int via) {
        MemberListRequest request =
                MemberListRequest.newBuilder().setLinearizable(true).build();
        return cluster.api(via).cluster().memberList(request).getMembersCount();
    }
}
