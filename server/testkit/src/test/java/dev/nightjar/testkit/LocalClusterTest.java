/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static dev.nightjar.wire.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.ListenableFuture;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
@Tag("full")
class LocalClusterTest {
    /** Returns settings with a short election timeout, for tests that wait for elections and tolerate extra ones. */
    private static ClusterSettings fastElections() {
        return ClusterSettings.of(3).with("heartbeat-interval", "50").with("election-timeout", "500");
    }

    @Test
    void write_is_replicated_to_all_members_and_survives_a_restart(@TempDir Path directory) throws Exception {
        ClusterSettings settings = new ClusterSettings(ClusterSettings.of(3).ports(), directory, Map.of());
        try (LocalCluster cluster = LocalCluster.start(settings);
                TextClient client = new TextClient(cluster.member(0))) {
            client.put("key", "value");
        }
        try (LocalCluster cluster = LocalCluster.start(settings)) {
            for (LocalMember member : cluster.members()) {
                try (TextClient client = new TextClient(member)) {
                    assertThat(client.get("key")).isEqualTo("value");
                }
            }
        }
    }

    @Test
    void start_failure_of_one_member_stops_all_members() throws Exception {
        List<MemberPorts> allPorts = new ArrayList<>(ClusterSettings.of(3).ports());
        allPorts.set(
                1,
                new MemberPorts(
                        allPorts.getFirst().clientPort(), allPorts.get(1).peerPort()));
        assertThatThrownBy(() -> LocalCluster.start(new ClusterSettings(allPorts, null, Map.of())))
                .isInstanceOf(StartupException.class)
                .hasMessageContaining("address already in use");
        for (MemberPorts ports : allPorts) {
            new ServerSocket(ports.clientPort(), 1, InetAddress.getLoopbackAddress()).close();
        }
    }

    @Test
    void isolated_leader_serves_no_stale_linearizable_read() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(fastElections())) {
            int old = cluster.leader();
            try (TextClient before = new TextClient(cluster.member(old))) {
                before.put("key", "old");
                cluster.firewall().isolate(old);
                ListenableFuture<RangeResponse> response = before.getAsync("key");
                try (TextClient after = new TextClient(cluster.member(cluster.leader(old)))) {
                    after.put("key", "new");
                }
                assertThat(before.getStale("key")).isEqualTo("old");
                assertThat(response.isDone()).isFalse();
                cluster.firewall().heal();
                assertThat(TextClient.value(response.get(60, TimeUnit.SECONDS))).isEqualTo("new");
            }
        }
    }

    @Test
    void paused_leader_serves_no_stale_linearizable_read() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(fastElections())) {
            int old = cluster.leader();
            try (TextClient before = new TextClient(cluster.member(old))) {
                before.put("key", "old");
                cluster.member(old).pause();
                ListenableFuture<RangeResponse> response = before.getAsync("key");
                try (TextClient after = new TextClient(cluster.member(cluster.leader(old)))) {
                    after.put("key", "new");
                }
                assertThat(response.isDone()).isFalse();
                cluster.member(old).resume();
                assertThat(TextClient.value(response.get(60, TimeUnit.SECONDS))).isEqualTo("new");
            }
        }
    }

    @Test
    void leader_that_receives_no_messages_is_replaced() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(fastElections())) {
            int oldLeader = cluster.leader();
            for (LocalMember other : cluster.members()) {
                if (other.index() != oldLeader) {
                    cluster.firewall().cut(other.index(), oldLeader);
                }
            }
            try (TextClient client = new TextClient(cluster.member(cluster.leader(oldLeader)))) {
                client.put("key", "value");
            }
        }
    }

    @Test
    void acknowledged_writes_survive_a_power_loss_on_all_members() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(TestSettings.stableLeader(3))) {
            try (TextClient client = new TextClient(cluster.member(0))) {
                for (int i = 0; i < 100; i++) {
                    client.put("key" + i, "value" + i);
                }
            }
            cluster.members().forEach(LocalMember::kill);
            cluster.startAll();
            try (TextClient client = new TextClient(cluster.member(1))) {
                for (int i = 0; i < 100; i++) {
                    assertThat(client.get("key" + i)).isEqualTo("value" + i);
                }
            }
        }
    }

    /** The store of the new member may revert to a Raft snapshot that predates its addition. */
    @Test
    void new_member_recovers_from_a_power_loss() throws Exception {
        ClusterSettings settings = TestSettings.stableLeader(3)
                .with("snapshot-count", "40")
                .with("snapshot-catchup-entries", "1")
                .with("strict-reconfig-check", "false"); // the check requires five seconds of connectivity
        try (LocalCluster cluster = LocalCluster.start(settings);
                TextClient client = new TextClient(cluster.member(0))) {
            for (int i = 0; i < 100; i++) { // triggers two snapshots, so the log is truncated at the first
                client.put("key", "value" + i);
            }
            MemberPorts ports = MemberPorts.free();
            client.add(ports.peerUrl());
            LocalMember added = cluster.join(ports);
            added.kill();
            added.start();
            try (TextClient addedClient = new TextClient(added)) {
                await(() -> addedClient.getStale("key").equals("value99"));
            }
        }
    }

    /** The removal commits only with the vote of the removed leader. */
    @Test
    void remaining_member_serves_after_the_leader_of_two_is_removed() throws Exception {
        ClusterSettings settings = TestSettings.stableLeader(2).with("strict-reconfig-check", "false");
        try (LocalCluster cluster = LocalCluster.start(settings)) {
            int leader = cluster.leader();
            try (TextClient client = new TextClient(cluster.member(1 - leader))) {
                client.remove(cluster.member(leader));
                client.put("key", "value");
                await(() -> cluster.member(leader).isRemoved());
                client.put("key", "next");
                assertThat(client.get("key")).isEqualTo("next");
                assertThatThrownBy(cluster.member(leader)::start)
                        .isInstanceOf(StartupException.class)
                        .hasMessageContaining("the member has been permanently removed from the cluster");
            }
        }
    }

    @Test
    void new_member_that_cannot_bind_its_client_port_does_not_join() throws Exception {
        try (LocalCluster cluster =
                        LocalCluster.start(TestSettings.stableLeader(3).with("strict-reconfig-check", "false"));
                TextClient client = new TextClient(cluster.member(0))) {
            MemberPorts ports = MemberPorts.free();
            client.add(ports.peerUrl());
            try (ServerSocket _ = new ServerSocket(ports.clientPort(), 1, InetAddress.getLoopbackAddress())) {
                assertThatThrownBy(() -> cluster.join(ports))
                        .isInstanceOf(StartupException.class)
                        .hasMessageContaining("address already in use");
            }
            assertThat(client.names()).containsExactlyInAnyOrder("", "m0", "m1", "m2");
        }
    }

    @Test
    void members_serve_despite_a_wrong_peer_url_for_the_leader() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(fastElections())) {
            try (TextClient client = new TextClient(cluster.member(0))) {
                client.update(cluster.member(0), MemberPorts.free().peerUrl());
            }
            for (int leader = cluster.leader(); leader != 0; leader = cluster.leader()) {
                cluster.member(leader).stop(); // transfers leadership to the longest-running member
                cluster.member(leader).start();
            }
            cluster.member(1).kill();
            cluster.member(1).start();
            try (TextClient client = new TextClient(cluster.member(1))) {
                client.put("key", "value");
                assertThat(client.get("key")).isEqualTo("value");
            }
        }
    }

    @Test
    void last_member_serves_after_two_of_three_are_removed_in_quick_succession() throws Exception {
        try (LocalCluster cluster =
                LocalCluster.start(TestSettings.stableLeader(3).with("strict-reconfig-check", "false"))) {
            int leader = cluster.leader();
            try (TextClient client = new TextClient(cluster.member(leader))) {
                client.remove(cluster.member((leader + 1) % 3));
                client.remove(cluster.member((leader + 2) % 3));
                await(() -> cluster.member((leader + 1) % 3).isRemoved());
                await(() -> cluster.member((leader + 2) % 3).isRemoved());
                client.put("key", "value");
                assertThat(client.get("key")).isEqualTo("value");
            }
        }
    }

    @Test
    void member_stops_after_a_failed_sync_and_can_be_restarted() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(TestSettings.stableLeader(3))) {
            int leader = cluster.leader();
            LocalMember broken = cluster.member((leader + 1) % 3);
            broken.disk().failNextSync();
            try (TextClient client = new TextClient(cluster.member(leader))) {
                client.put("key", "value");
                await(() -> !broken.isRunning());
                client.put("key", "next");
            }
            broken.start();
            try (TextClient client = new TextClient(broken)) {
                assertThat(client.get("key")).isEqualTo("next");
            }
        }
    }
}
