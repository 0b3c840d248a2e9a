/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.replication;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Replication, failover and membership changes in a cluster of three processes. */
@OnEveryServer(ClusterSize.ONE)
@Tag("faults")
class ThreeMemberClusterTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final Path directory;
    private final Cluster cluster;

    ThreeMemberClusterTest(ServerKind kind) throws IOException {
        directory = FreshServer.newDirectory();
        cluster = Cluster.start(kind, directory, 3);
    }

    @AfterEach
    void stop() {
        cluster.close();
        FreshServer.deleteTree(directory);
    }

    /** Retries a call. Members reject requests briefly after an election and while their peer connections are new. */
    private static void retryUntilSuccess(String description, Runnable call) {
        Await.until(description, TIMEOUT, () -> {
            try {
                call.run();
                return true;
            } catch (StatusRuntimeException e) {
                return false;
            }
        });
    }

    @Test
    void write_through_any_member_is_immediately_visible_on_all() {
        for (int writer = 0; writer < cluster.size(); writer++) {
            long revision = cluster.api(writer).put("key", "by " + writer);
            for (int reader = 0; reader < cluster.size(); reader++) {
                assertThat(cluster.api(reader).revision()).isEqualTo(revision);
            }
        }
        assertThat(cluster.names(1)).containsExactly("m0", "m1", "m2");
        cluster.awaitConvergence();
    }

    @Test
    void writes_and_watches_survive_a_leader_crash_and_the_old_leader_rejoins() {
        int killed = cluster.leader();
        int other = (killed + 1) % cluster.size();
        try (WatchCall watch = WatchCall.open(cluster.api(other))) {
            WatchResponse created = watch.createAndAwait(WatchCall.prefix("key"));
            assertThat(created.getCreated()).isTrue();
            cluster.api(killed).put("key1", "before");
            cluster.server(killed).kill();
            retryUntilSuccess(
                    "put under the new leader", () -> cluster.api(other).put("key2", "after"));
            List<String> keys = watch.events(2).stream()
                    .flatMap(response -> response.getEventsList().stream())
                    .map(event -> event.getKv().getKey().toStringUtf8())
                    .distinct()
                    .toList();
            assertThat(keys).containsExactly("key1", "key2");
        }
        assertThat(cluster.leader()).isNotEqualTo(killed);
        cluster.server(killed).start();
        cluster.awaitConvergence();
    }

    @Test
    void leader_transfers_leadership_on_sigterm() {
        int leader = cluster.leader();
        var _ = cluster.server(leader).terminate();
        assertThat(cluster.server(leader).output().lines())
                .anyMatch(line -> line.contains("leadership transfer finished"));
        assertThat(cluster.api((leader + 1) % cluster.size()).put("key", "value"))
                .isPositive();
    }

    @Test
    void move_leader_transfers_leadership_to_the_target() {
        int leader = cluster.leader();
        int next = (leader + 1) % cluster.size();
        var _ = cluster.api(leader)
                .maintenance()
                .moveLeader(MoveLeaderRequest.newBuilder()
                        .setTargetID(cluster.id(next))
                        .build());
        assertThat(cluster.leader()).isEqualTo(next);
        assertThat(cluster.api(leader).put("key", "value")).isPositive();
    }

    @Test
    void learner_joins_and_is_promoted_then_a_voter_is_removed() {
        cluster.api(0).put("key", "value");
        int[] joined = {0};
        retryUntilSuccess("member add", () -> joined[0] = cluster.addLearner());
        long id = cluster.id(joined[0]);
        int leader = cluster.leader();
        retryUntilSuccess("member promote", () -> {
            var _ = cluster.api(leader)
                    .cluster()
                    .memberPromote(MemberPromoteRequest.newBuilder().setID(id).build());
        });
        cluster.awaitConvergence();
        int removed = (leader + 1) % 3;
        long removedId = cluster.id(removed);
        retryUntilSuccess("member remove", () -> {
            var _ = cluster.api(leader)
                    .cluster()
                    .memberRemove(
                            MemberRemoveRequest.newBuilder().setID(removedId).build());
        });
        assertThat(cluster.server(removed).awaitExit(TIMEOUT)).isZero();
        assertThat(cluster.names(leader)).hasSize(3).contains("m3");
        assertThat(cluster.api(joined[0]).put("key", "by the new one")).isPositive();
        cluster.awaitConvergence();
    }

    @Test
    void member_removed_while_down_exits_on_restart() {
        int leader = cluster.leader();
        int down = (leader + 1) % 3;
        long id = cluster.id(down);
        cluster.server(down).kill();
        retryUntilSuccess("member remove", () -> {
            var _ = cluster.api(leader)
                    .cluster()
                    .memberRemove(MemberRemoveRequest.newBuilder().setID(id).build());
        });
        cluster.server(down).launch();
        var _ = cluster.server(down).awaitExit(TIMEOUT);
        assertThat(cluster.server(down).output().lines())
                .anyMatch(line -> line.contains("the member has been permanently removed from the cluster"));
    }
}
