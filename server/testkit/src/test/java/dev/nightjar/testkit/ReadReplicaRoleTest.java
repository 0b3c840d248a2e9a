/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.nightjar.server.StartupException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** How {@code --read-replica} combines with the role that the cluster has recorded. */
@Timeout(120)
@Tag("full")
final class ReadReplicaRoleTest {
    private static final Map<String, String> REPLICA = Map.of("read-replica", "true");
    private static final String NOT_PROMOTABLE = "a read replica cannot be promoted";

    private final ClusterSettings.MemberPorts ports = ClusterSettings.MemberPorts.free();

    private static void assertWritable(LocalMember member) {
        try (TextClient client = new TextClient(member)) {
            client.put("key", member.toString());
            assertThat(client.get("key")).isEqualTo(member.toString());
        }
    }

    @Test
    void learner_becomes_a_replica_with_the_flag_and_stays_one_without() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(1)) {
            AdminClient admin = new AdminClient(cluster.member(0));
            long id = admin.add(ports.peerUrl(), true);
            LocalMember member = cluster.join(ports);
            assertThatThrownBy(() -> assertWritable(member)).hasMessageContaining("rpc not supported for learner");

            for (Map<String, String> flags : List.of(REPLICA, Map.<String, String>of())) {
                member.stop();
                cluster.reconfigure(member.index(), flags);
                member.start();
                assertWritable(member);
                assertThatThrownBy(() -> admin.promote(id)).hasMessageContaining(NOT_PROMOTABLE);
            }
            assertThatCode(() -> admin.add("http://127.0.0.1:1", true))
                    .as("--max-learners")
                    .doesNotThrowAnyException();
        }
    }

    @Test
    void learner_is_not_converted_beyond_the_leaders_limit() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(ClusterSettings.of(1).with("max-read-replicas", "0"))) {
            new AdminClient(cluster.member(0)).add(ports.peerUrl(), true);
            assertThatThrownBy(() -> cluster.join(ports, Map.of("read-replica", "true", "max-read-replicas", "9")))
                    .hasMessageContaining("too many read replicas");
        }
    }

    @Test
    void flag_is_rejected_on_a_new_cluster_a_voter_and_an_unknown_member() throws StartupException {
        assertThatThrownBy(() -> LocalCluster.start(ClusterSettings.of(1).with(REPLICA)))
                .hasMessageContaining("a read replica cannot bootstrap a cluster");
        try (LocalCluster cluster = LocalCluster.start(1)) {
            assertThatThrownBy(() -> cluster.join(ports, REPLICA))
                    .hasMessageContaining("run 'member add --read-replica' first");

            new AdminClient(cluster.member(0)).add(ports.peerUrl(), false);
            assertThatThrownBy(cluster.member(1)::start).hasMessageContaining("is a voter");

            cluster.member(0).stop();
            cluster.reconfigure(0, REPLICA);
            assertThatThrownBy(cluster.member(0)::start).hasMessageContaining("is a voter");
            cluster.reconfigure(0, Map.of());
            cluster.member(0).start();
            assertWritable(cluster.member(0));
        }
    }

    @Test
    void forced_new_cluster_makes_a_replica_the_only_voter() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(1)) {
            new AdminClient(cluster.member(0)).addReplica(ports.peerUrl());
            LocalMember member = cluster.join(ports, REPLICA);
            cluster.member(0).kill();
            member.stop();

            assertThatThrownBy(
                            () -> cluster.reconfigure(1, Map.of("read-replica", "true", "force-new-cluster", "true")))
                    .hasMessageContaining("cannot be combined with --read-replica");
            cluster.reconfigure(1, Map.of("force-new-cluster", "true"));
            member.start();
            assertWritable(member);
            assertThat(new AdminClient(member).list()).singleElement().matches(listed -> !listed.getIsLearner());
        }
    }

    @Test
    void promotion_and_conversion_never_both_succeed() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(1);
                ExecutorService thread = Executors.newSingleThreadExecutor()) {
            AdminClient admin = new AdminClient(cluster.member(0));
            long id = admin.add(ports.peerUrl(), true);
            LocalMember member = cluster.join(ports);
            member.stop();
            cluster.reconfigure(member.index(), REPLICA);

            Future<Boolean> promoted = thread.submit(() -> promoteUntilDecided(admin, id));
            Throwable rejected = catchThrowable(member::start);
            if (rejected == null) {
                assertThat(promoted.get()).isFalse();
                member.kill();
                assertWritable(cluster.member(0));
            } else {
                assertThat(rejected).hasMessageContaining("is a voter");
                cluster.reconfigure(member.index(), Map.of());
                member.start();
                assertThat(promoted.get()).isTrue();
            }
        }
    }

    private static boolean promoteUntilDecided(AdminClient admin, long id) {
        while (!Thread.currentThread().isInterrupted()) {
            Throwable failure = catchThrowable(() -> admin.promote(id));
            String error = failure == null ? "" : String.valueOf(failure.getMessage());
            if (failure == null
                    || error.endsWith("can only promote a learner member")
                    || error.contains(NOT_PROMOTABLE)) {
                return !error.contains(NOT_PROMOTABLE);
            }
        }
        throw new AssertionError("interrupted by the test timeout");
    }
}
