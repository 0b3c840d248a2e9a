/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.v1.MemberInfo;
import dev.nightjar.proto.v1.MemberInfo.Role;
import dev.nightjar.server.StartupException;
import dev.nightjar.wire.testing.Polling;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
final class DescribeClusterTest {
    /** Polls, because a peer can miss the short timeout of a query on a loaded machine. */
    private static List<MemberInfo> await(LocalMember member, Predicate<List<MemberInfo>> condition) {
        return Polling.await().until(() -> new AdminClient(member).describe().getMembersList(), condition);
    }

    @Test
    @Tag("full")
    void every_role_describes_the_cluster_also_after_losing_the_leader() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(
                ClusterSettings.of(1).with("heartbeat-interval", "50").with("election-timeout", "500"))) {
            AdminClient voter = new AdminClient(cluster.member(0));
            long voterId = voter.id();
            var replicaPorts = ClusterSettings.MemberPorts.free();
            voter.addReplica(replicaPorts.peerUrl());
            LocalMember replica = cluster.join(replicaPorts, Map.of("read-replica", "true"));
            var learnerPorts = ClusterSettings.MemberPorts.free();
            voter.add(learnerPorts.peerUrl(), true);
            LocalMember learner = cluster.join(learnerPorts);

            for (LocalMember member : List.of(cluster.member(0), replica, learner)) {
                List<MemberInfo> members = await(
                        member,
                        all -> all.size() == 3
                                && all.stream().allMatch(MemberInfo::hasStatus)
                                && all.stream().anyMatch(info -> info.getRole() == Role.LEADER));
                assertThat(members)
                        .extracting(MemberInfo::getRole)
                        .containsExactlyInAnyOrder(Role.LEADER, Role.READ_REPLICA, Role.LEARNER);
                assertThat(members).allSatisfy(info -> {
                    assertThat(info.getStatus().getAppliedIndex()).isPositive();
                    assertThat(info.getStatus().getDbSizeQuota())
                            .isEqualTo(voter.status().getDbSizeQuota());
                });
            }

            cluster.member(0).kill();

            assertThat(await(
                            replica,
                            all -> all.stream().noneMatch(info -> info.getId() == voterId && info.hasStatus())))
                    .filteredOn(info -> info.getRole() == Role.READ_REPLICA)
                    .singleElement()
                    .matches(MemberInfo::hasStatus);
        }
    }
}
