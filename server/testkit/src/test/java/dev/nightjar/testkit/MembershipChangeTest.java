/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.server.StartupException;
import dev.nightjar.wire.testing.Polling;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A membership change that was acknowledged has taken effect. */
@Tag("full")
@Timeout(180)
final class MembershipChangeTest {
    private static final Logger LOG = LoggerFactory.getLogger(MembershipChangeTest.class);
    private static final Duration LAG = Duration.ofMillis(100);

    /** Disables the strict reconfiguration check, which rejects changes during the first five seconds of a cluster. */
    private static ClusterSettings settings(int members) {
        return TestSettings.stableLeader(members).with("strict-reconfig-check", "false");
    }

    private static AdminClient admin(LocalCluster cluster, int member) {
        return new AdminClient(cluster.member(member));
    }

    private static void assertWritable(LocalMember member) {
        try (TextClient client = new TextClient(member)) {
            client.put("key", member.toString());
            assertThat(client.get("key")).isEqualTo(member.toString());
        }
    }

    private static Random seeded() {
        long seed = Long.getLong("nightjar.seed", 1);
        LOG.info("seed {}", seed);
        return new Random(seed);
    }

    private static int follower(LocalCluster cluster, List<Integer> members) {
        int leader = cluster.leader();
        return members.stream().filter(member -> member != leader).findFirst().orElseThrow();
    }

    @ParameterizedTest
    @CsvSource({"follower, leader", "leader, leader"})
    void three_members_shrink_to_one_when_each_is_killed_right_after_its_removal(String removed, String receiver)
            throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(settings(3))) {
            List<Integer> remaining = new ArrayList<>(List.of(0, 1, 2));
            while (remaining.size() > 1) {
                int target = removed.equals("leader") ? cluster.leader() : follower(cluster, remaining);
                int via = receiver.equals("leader") ? cluster.leader() : follower(cluster, remaining);
                List<Member> members =
                        admin(cluster, via).remove(admin(cluster, target).id());
                cluster.member(target).kill();
                remaining.remove(Integer.valueOf(target));
                assertThat(members).hasSameSizeAs(remaining);
                remaining.forEach(
                        member -> assertThat(admin(cluster, member).list()).isEqualTo(members));
            }
            LocalMember last = cluster.member(remaining.getFirst());
            assertWritable(last);
            last.kill();
            last.start();
            assertWritable(last);
        }
    }

    @Test
    void five_members_shrink_to_one_in_random_order() throws StartupException {
        Random random = seeded();
        try (LocalCluster cluster = LocalCluster.start(settings(5))) {
            List<Integer> remaining = new ArrayList<>(List.of(0, 1, 2, 3, 4));
            while (remaining.size() > 1) {
                int target = random.nextBoolean() ? cluster.leader() : remaining.get(random.nextInt(remaining.size()));
                long id = admin(cluster, target).id();
                if (remaining.size() > 2 && random.nextInt(3) == 0) {
                    cluster.member(target).kill();
                    remaining.remove(Integer.valueOf(target));
                }
                admin(cluster, remaining.get(random.nextInt(remaining.size()))).remove(id);
                if (random.nextBoolean()) {
                    cluster.member(target).kill();
                } else {
                    cluster.member(target).stop();
                }
                remaining.remove(Integer.valueOf(target));
            }
            assertWritable(cluster.member(remaining.getFirst()));
        }
    }

    @Test
    void concurrent_removals_of_all_members_leave_one_working_member() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(settings(3));
                ExecutorService threads = Executors.newCachedThreadPool()) {
            List<Long> ids =
                    IntStream.range(0, 3).mapToObj(i -> admin(cluster, i).id()).toList();
            List<CompletableFuture<String>> outcomes = IntStream.range(0, 3)
                    .mapToObj(i -> CompletableFuture.runAsync(
                                    () -> {
                                        admin(cluster, i).remove(ids.get(i));
                                        cluster.member(i).kill();
                                    },
                                    threads)
                            .handle((_, failure) -> failure == null
                                    ? "removed"
                                    : Objects.requireNonNull(failure.getCause()).getMessage()))
                    .toList();
            List<String> texts = outcomes.stream().map(CompletableFuture::join).toList();
            String rejection = "UNKNOWN: etcdserver: re-configuration failed due to not enough started members";
            assertThat(texts).containsExactlyInAnyOrder("removed", "removed", rejection);
            assertWritable(cluster.member(texts.indexOf(rejection)));
        }
    }

    @Test
    void moving_the_leader_to_a_member_that_is_down_does_not_fail_at_once() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(settings(1))) {
            AdminClient leader = admin(cluster, 0);
            long id = leader.add(ClusterSettings.MemberPorts.free().peerUrl(), false);
            long startNanos = System.nanoTime();

            assertThatThrownBy(() -> leader.moveLeader(id)).hasMessageContaining("leader transfer took too long");

            assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThanOrEqualTo(Duration.ofSeconds(1));
        }
    }

    @Test
    void removal_that_would_leave_no_running_quorum_is_rejected() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(settings(3))) {
            int leader = cluster.leader();
            cluster.firewall().isolate((leader + 1) % 3);
            long id = admin(cluster, (leader + 2) % 3).id();
            assertThatThrownBy(() -> admin(cluster, leader).remove(id))
                    .hasMessage("UNAVAILABLE: etcdserver: unhealthy cluster");
            assertWritable(cluster.member(leader));
        }
    }

    /** Kills the leader during one of a change's round trips, and returns the result of the change. */
    private static List<Member> killLeaderDuring(LocalCluster cluster, int leader, Supplier<List<Member>> change) {
        cluster.members().forEach(member -> cluster.firewall().delay(member.index(), leader, LAG));
        long delay = seeded().nextLong(8 * LAG.toMillis());
        CompletableFuture<Void> killed = CompletableFuture.runAsync(
                cluster.member(leader)::kill, CompletableFuture.delayedExecutor(delay, TimeUnit.MILLISECONDS));
        try {
            return change.get();
        } finally {
            killed.join();
        }
    }

    @Test
    void promotion_survives_a_leader_crash_at_any_step() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(settings(3))) {
            ClusterSettings.MemberPorts ports = ClusterSettings.MemberPorts.free();
            long id = admin(cluster, 0).add(ports.peerUrl(), true);
            LocalMember learner = cluster.join(ports);
            int leader = cluster.leader();
            long dead = admin(cluster, leader).id();
            AdminClient via = admin(cluster, (leader + 1) % 3);

            assertThat(killLeaderDuring(cluster, leader, () -> via.promote(id))).noneMatch(Member::getIsLearner);

            via.remove(dead);
            via.member().kill();
            assertWritable(learner); // the quorum now depends on the promoted member
        }
    }

    @Test
    void removal_survives_a_leader_crash_at_any_step() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(settings(5))) {
            int leader = cluster.leader();
            int target = (leader + 1) % 5;
            int via = (leader + 2) % 5;
            long id = admin(cluster, target).id();
            long dead = admin(cluster, leader).id();

            assertThat(killLeaderDuring(
                            cluster, leader, () -> admin(cluster, via).remove(id)))
                    .hasSize(4);

            cluster.member(target).kill();
            assertThat(admin(cluster, via).remove(dead)).hasSize(3);
            cluster.member((leader + 3) % 5).kill();
            assertWritable(cluster.member(via));
        }
    }

    @Test
    void one_member_grows_to_three_and_each_new_voter_counts_once_it_is_ready() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(settings(1))) {
            for (int i = 0; i < 2; i++) {
                ClusterSettings.MemberPorts ports = ClusterSettings.MemberPorts.free();
                admin(cluster, i).add(ports.peerUrl(), false);
                assertThat(admin(cluster, 0).list()).hasSize(i + 2);
                cluster.firewall().delay(i + 1, cluster.leader(), LAG);
                cluster.join(ports);
            }
            cluster.member(cluster.leader()).kill();
            assertWritable(cluster.member(cluster.leader()));
        }
    }

    @Test
    void learner_is_not_ready_until_it_is_promoted() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(settings(1));
                ReservedPorts reserved = new ReservedPorts();
                ExecutorService threads = Executors.newCachedThreadPool()) {
            ClusterSettings.MemberPorts ports = ClusterSettings.MemberPorts.free();
            String url = "http://127.0.0.1:" + reserved.next();
            long id = admin(cluster, 0).add(ports.peerUrl(), true);
            cluster.firewall().cut(0, 1);
            Future<?> joined = threads.submit(() -> cluster.join(ports, Map.of("listen-metrics-urls", url)));
            try {
                Polling.await()
                        .ignoreExceptions()
                        .until(() -> OperatorClient.http(url, "/livez").startsWith("200"));
                assertThat(OperatorClient.http(url, "/readyz/non_learner")).startsWith("503");
                assertThat(OperatorClient.http(url, "/metrics")).contains("\netcd_server_is_learner 1");
            } finally {
                cluster.firewall().heal();
            }
            assertThat(OperatorClient.http(url, "/readyz")).startsWith("503");
            joined.get();
            assertThat(OperatorClient.http(url, "/readyz")).startsWith("503");

            admin(cluster, 0).promote(id);
            assertThat(OperatorClient.http(url, "/readyz")).startsWith("200");
        }
    }

    @Test
    void promoted_learner_serves_immediately_despite_replication_lag() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(settings(3))) {
            int leader = cluster.leader();
            int via = (leader + 1) % 3;
            ClusterSettings.MemberPorts ports = ClusterSettings.MemberPorts.free();
            long id = admin(cluster, via).add(ports.peerUrl(), true);
            LocalMember learner = cluster.join(ports);
            cluster.firewall().delay(leader, learner.index(), LAG);

            List<Member> members = admin(cluster, via).promote(id);

            assertThat(new AdminClient(learner).status().getIsLearner()).isFalse();
            assertThat(new AdminClient(learner).list()).isEqualTo(members);
            assertWritable(learner);
            List<Member> updated =
                    admin(cluster, via).update(admin(cluster, via).id(), "http://127.0.0.1:1");
            assertThat(new AdminClient(learner).list()).isEqualTo(updated);
        }
    }

    @Test
    void learner_is_promoted_only_while_running_and_can_then_become_leader() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(settings(2))) {
            ClusterSettings.MemberPorts ports = ClusterSettings.MemberPorts.free();
            long id = admin(cluster, 0).add(ports.peerUrl(), true);
            LocalMember learner = cluster.join(ports);
            learner.kill();
            assertThatThrownBy(() -> admin(cluster, 0).promote(id)).hasMessageContaining("in sync with leader");
            learner.start();
            admin(cluster, 0).promote(id);

            int leader = cluster.leader();
            cluster.firewall().cut(leader, 1 - leader);
            assertWritable(cluster.member(leader));
            cluster.firewall().isolate(leader);
            // The other voter lacks the last write and cannot win.
            assertThat(cluster.leader(leader)).isEqualTo(learner.index());
        }
    }

    /** Copying a snapshot takes longer than the interval between snapshots: the leader must keep its log meanwhile. */
    @Test
    void member_is_replaced_at_the_same_address_under_load() throws Exception {
        Random random = seeded();
        try (LocalCluster cluster = LocalCluster.start(settings(3).with("snapshot-count", "3"));
                ExecutorService threads = Executors.newCachedThreadPool()) {
            try (TextClient client = new TextClient(cluster.member(0))) {
                IntStream.range(0, 20).forEach(i -> client.put("key" + i, "value"));
            }
            int target = random.nextInt(3);
            LocalMember other = cluster.member((target + 1) % 3);
            AtomicBoolean done = new AtomicBoolean();
            List<Future<?>> writers = IntStream.range(0, 4)
                    .<Future<?>>mapToObj(_ -> threads.submit(() -> writeUntil(done, other)))
                    .toList();
            try {
                admin(cluster, random.nextInt(3)).remove(admin(cluster, target).id());
                cluster.member(target).wipe();
                new AdminClient(other).add(cluster.member(target).peerUrl(), false);
                cluster.firewall().delay(target, cluster.leader(), Duration.ofMillis(30));
                cluster.rejoin(target);
                assertWritable(cluster.member(target));
            } finally {
                done.set(true);
            }
            for (Future<?> writer : writers) {
                writer.get();
            }
        }
    }

    private static void writeUntil(AtomicBoolean done, LocalMember member) {
        try (TextClient client = new TextClient(member)) {
            while (!done.get()) {
                client.put("load", "x".repeat(1000));
            }
        }
    }

    @Test
    void promotion_and_leader_removal_succeed_with_slow_links_and_disks() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(settings(2).with("election-timeout", "1000"))) {
            int leader = cluster.leader();
            AdminClient follower = admin(cluster, 1 - leader);
            ClusterSettings.MemberPorts ports = ClusterSettings.MemberPorts.free();
            long id = follower.add(ports.peerUrl(), true);
            LocalMember learner = cluster.join(ports);
            for (LocalMember member : cluster.members()) {
                member.disk().slowDown(Duration.ofMillis(500));
                for (LocalMember other : cluster.members()) {
                    cluster.firewall().delay(member.index(), other.index(), Duration.ofMillis(500));
                }
            }

            assertThat(follower.promote(id)).noneMatch(Member::getIsLearner);
            List<Member> members = follower.remove(admin(cluster, leader).id());

            assertThat(new AdminClient(learner).list()).hasSize(2).isEqualTo(members);
            cluster.members().forEach(member -> member.disk().repair());
            cluster.firewall().heal();
        }
    }
}
