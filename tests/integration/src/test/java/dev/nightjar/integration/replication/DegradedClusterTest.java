/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.replication;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.faults.Fault;
import dev.nightjar.integration.support.faults.InProcessCluster;
import dev.nightjar.integration.support.faults.Liveness;
import dev.nightjar.integration.support.faults.ProxiedCluster;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Three members with the default timeouts stay available when links or disks are slow, or a peer port is blocked or sends resets. */
@Tag("faults")
class DegradedClusterTest {
    /** Each case needs a few seconds; the rest is slack for a busy machine. */
    private static final Duration BOUND = Duration.ofSeconds(20);

    private static final long LEASE_TTL_SECONDS = 4;

    enum Role {
        LEADER,
        FOLLOWER;

        LocalMember in(LocalCluster cluster) {
            return cluster.member((cluster.leader() + (this == LEADER ? 0 : 1)) % 3);
        }
    }

    @ParameterizedTest
    @EnumSource
    void large_put_commits_over_slow_links_without_being_resent(Role receiver) throws Exception {
        int valueBytes = 1_400_000;
        try (ProxiedCluster cluster = new ProxiedCluster(ClusterSettings.of(3))) {
            LocalCluster local = start(cluster);
            long term = Liveness.term(local);
            cluster.throttleAll(5_000_000);

            try (ApiClient api = new ApiClient(Liveness.endpoint(receiver.in(local)))) {
                var _ = api.kv().put(ApiClient.putRequest("large", ByteString.copyFrom(new byte[valueBytes])));
            }

            Liveness.awaitService(local.members(), BOUND);
            assertThat(Liveness.term(local)).as("term").isEqualTo(term);
            assertThat(ServerHttp.metricSum(
                            Liveness.endpoint(Role.LEADER.in(local)), "etcd_network_peer_sent_bytes_total"))
                    .as("bytes sent to the two followers")
                    .isBetween(2.0 * valueBytes, 3.0 * valueBytes);
        }
    }

    /** Four links of 1 Mbit/s carry the put for longer than two TTLs. */
    @Test
    void every_member_keeps_leases_alive_while_a_large_put_fills_the_links() throws Exception {
        try (ProxiedCluster cluster = new ProxiedCluster(ClusterSettings.of(5))) {
            LocalCluster local = start(cluster);
            Liveness.awaitService(local.members(), BOUND);
            try (ApiClient api = new ApiClient(Liveness.endpoint(local.member(local.leader())))) {
                List<Runnable> clients = new ArrayList<>();
                for (LocalMember member : local.members()) {
                    long lease = api.grant(LEASE_TTL_SECONDS);
                    clients.add(() -> renewBeyondTtl(member, lease, new AtomicInteger()));
                }
                long revision = api.revision();
                cluster.throttleAll(1_000_000);

                var _ = api.asyncKv().put(ApiClient.putRequest("large", ByteString.copyFrom(new byte[1_400_000])));

                Liveness.runConcurrently(clients);
                assertThat(api.revision()).as("the put is still in flight").isEqualTo(revision);
            }
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"SHUTDOWN", "KILL", "ISOLATED"})
    void followers_with_slow_syncs_elect_a_leader(Fault leaderFailure) throws Exception {
        try (LocalCluster local = LocalCluster.start(3);
                InProcessCluster cluster = new InProcessCluster(local)) {
            int leader = local.leader();
            Liveness.prepare(local.member(leader));
            List<LocalMember> followers =
                    cluster.others(leader).stream().map(local::member).toList();
            followers.forEach(follower -> follower.disk().slowDown(Duration.ofMillis(300)));

            Set<Integer> _ = leaderFailure.inject(cluster, leader, Seeds.generator(0, 0));

            Liveness.awaitService(followers, BOUND);
        }
    }

    @Test
    @Timeout(60)
    void cluster_bootstraps_and_fails_over_with_a_long_round_trip() throws Exception {
        try (ProxiedCluster cluster = new ProxiedCluster(ClusterSettings.of(3))) {
            cluster.delayAll(Duration.ofMillis(550));

            LocalCluster local = start(cluster);
            long term = Liveness.term(local);
            Liveness.awaitService(local.members(), BOUND);
            assertThat(Liveness.term(local)).as("term").isEqualTo(term);

            Role.LEADER.in(local).kill();
            Liveness.awaitService(
                    local.members().stream().filter(LocalMember::isRunning).toList(), BOUND);
        }
    }

    @ParameterizedTest
    @EnumSource
    void every_member_serves_and_keeps_leases_alive_while_a_peer_port_is_blocked(Role blocked) throws Exception {
        try (ProxiedCluster cluster = new ProxiedCluster(ClusterSettings.of(3))) {
            LocalCluster local = start(cluster);
            Liveness.awaitService(local.members(), BOUND);
            List<Runnable> clients = new ArrayList<>();
            clients.add(() -> Liveness.awaitService(local.members(), BOUND));
            for (LocalMember member : local.members()) {
                try (ApiClient api = new ApiClient(Liveness.endpoint(member))) {
                    long lease = api.grant(LEASE_TTL_SECONDS);
                    clients.add(() -> renewBeyondTtl(member, lease, new AtomicInteger()));
                }
            }

            cluster.links().blockPeerPort(blocked.in(local).index());

            Liveness.runConcurrently(clients);
            Liveness.awaitService(local.members(), BOUND);
        }
    }

    /** A reset fails the requests in flight at once, and then each attempt to dial, until the link falls back. */
    @Test
    void followers_keep_short_leases_alive_and_reach_the_leader_while_its_peer_port_sends_resets() throws Exception {
        try (ProxiedCluster cluster = new ProxiedCluster(ClusterSettings.of(3))) {
            LocalCluster local = start(cluster);
            Liveness.awaitService(local.members(), BOUND);
            LocalMember leader = Role.LEADER.in(local);
            AtomicInteger renewals = new AtomicInteger();
            List<Runnable> clients = new ArrayList<>();
            local.members()
                    .forEach(member -> clients.add(() -> {
                        try (ApiClient api = new ApiClient(Liveness.endpoint(member))) {
                            renewBeyondTtl(member, api.grant(LEASE_TTL_SECONDS), renewals);
                        }
                    }));
            clients.add(() -> {
                Await.until("renewals on open connections", BOUND, () -> renewals.get() > 20);
                cluster.links().resetPeerPort(leader.index());
            });

            Liveness.runConcurrently(clients);
            Liveness.awaitService(local.members(), BOUND);
        }
    }

    private static void renewBeyondTtl(LocalMember member, long lease, AtomicInteger renewals) {
        long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(LEASE_TTL_SECONDS + 1);
        try (ApiClient api = new ApiClient(Liveness.endpoint(member))) {
            Await.until("a renewal after the first TTL", BOUND, () -> {
                Await.untilSuccess("a renewal on " + member, BOUND, () -> Liveness.renew(api, lease));
                renewals.incrementAndGet();
                return System.nanoTime() - endNanos > 0;
            });
        }
    }

    private static LocalCluster start(ProxiedCluster cluster) throws StartupException {
        cluster.local().startAll();
        Liveness.prepare(cluster.local().member(0));
        return cluster.local();
    }
}
