/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.ListenableFuture;
import dev.nightjar.api.etcdserverpb.RangeResponse;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings.Place;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
class LocalClusterTest {
    /** Elections soon, as these tests wait for them. */
    private static ClusterSettings hasty() {
        return ClusterSettings.of(3).with("heartbeat-interval", "50").with("election-timeout", "500");
    }

    private static void await(BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            assertThat(Thread.currentThread().isInterrupted())
                    .as("time is over")
                    .isFalse();
            Thread.onSpinWait();
        }
    }

    @Test
    void what_one_member_is_told_the_others_know_also_after_a_restart(@TempDir Path directory) throws Exception {
        ClusterSettings settings = new ClusterSettings(ClusterSettings.of(3).places(), directory, Map.of());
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
    void if_one_member_cannot_start_none_is_left() throws Exception {
        List<Place> places = new ArrayList<>(ClusterSettings.of(3).places());
        places.set(1, new Place(places.getFirst().clientPort(), places.get(1).peerPort()));
        assertThatThrownBy(() -> LocalCluster.start(new ClusterSettings(places, null, Map.of())))
                .isInstanceOf(StartupException.class)
                .hasMessageContaining("address already in use");
        for (Place place : places) {
            new ServerSocket(place.clientPort(), 1, InetAddress.getLoopbackAddress()).close();
        }
    }

    @Test
    void a_leader_that_is_cut_off_answers_no_read_with_old_data() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(hasty())) {
            int old = cluster.leader();
            try (TextClient before = new TextClient(cluster.member(old))) {
                before.put("key", "old");
                cluster.firewall().isolate(old);
                ListenableFuture<RangeResponse> answer = before.ask("key");
                try (TextClient after = new TextClient(cluster.member(cluster.leader(old)))) {
                    after.put("key", "new");
                }
                assertThat(before.getStale("key")).isEqualTo("old");
                assertThat(answer.isDone()).isFalse();
                cluster.firewall().heal();
                assertThat(TextClient.value(answer.get(60, TimeUnit.SECONDS))).isEqualTo("new");
            }
        }
    }

    @Test
    void a_leader_that_stood_still_answers_no_read_with_old_data() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(hasty())) {
            int old = cluster.leader();
            try (TextClient before = new TextClient(cluster.member(old))) {
                before.put("key", "old");
                cluster.member(old).pause();
                ListenableFuture<RangeResponse> answer = before.ask("key");
                try (TextClient after = new TextClient(cluster.member(cluster.leader(old)))) {
                    after.put("key", "new");
                }
                assertThat(answer.isDone()).isFalse();
                cluster.member(old).resume();
                assertThat(TextClient.value(answer.get(60, TimeUnit.SECONDS))).isEqualTo("new");
            }
        }
    }

    @Test
    void a_leader_that_hears_nobody_makes_room_for_another() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(hasty())) {
            int deaf = cluster.leader();
            for (LocalMember other : cluster.members()) {
                if (other.number() != deaf) {
                    cluster.firewall().cut(other.number(), deaf);
                }
            }
            try (TextClient client = new TextClient(cluster.member(cluster.leader(deaf)))) {
                client.put("key", "value");
            }
        }
    }

    @Test
    void what_was_acknowledged_is_there_after_all_members_have_lost_their_power() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(hasty())) {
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

    /** Its store may go back to a snapshot that was taken before it came. */
    @Test
    void a_new_member_may_lose_its_power() throws Exception {
        ClusterSettings settings = hasty().with("snapshot-count", "40")
                .with("snapshot-catchup-entries", "1")
                .with("strict-reconfig-check", "false"); // it wants members to be well for seconds
        try (LocalCluster cluster = LocalCluster.start(settings);
                TextClient client = new TextClient(cluster.member(0))) {
            for (int i = 0; i < 100; i++) { // two snapshots, and the log begins behind the first
                client.put("key", "value" + i);
            }
            Place place = Place.free();
            client.add(place.peerUrl());
            LocalMember added = cluster.join(place);
            added.kill();
            added.start();
            try (TextClient own = new TextClient(added)) {
                await(() -> own.getStale("key").equals("value99"));
            }
        }
    }

    /** Its removal needs its own vote. */
    @Test
    void the_leader_of_two_is_removed_and_the_other_one_goes_on() throws Exception {
        ClusterSettings settings = new ClusterSettings(
                hasty().places().subList(0, 2),
                null,
                hasty().with("strict-reconfig-check", "false").flags());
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
    void a_new_member_that_could_not_serve_does_not_join() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(hasty().with("strict-reconfig-check", "false"));
                TextClient client = new TextClient(cluster.member(0))) {
            Place place = Place.free();
            client.add(place.peerUrl());
            try (ServerSocket _ = new ServerSocket(place.clientPort(), 1, InetAddress.getLoopbackAddress())) {
                assertThatThrownBy(() -> cluster.join(place))
                        .isInstanceOf(StartupException.class)
                        .hasMessageContaining("address already in use");
            }
            assertThat(client.names()).containsExactlyInAnyOrder("", "m0", "m1", "m2");
        }
    }

    @Test
    void a_wrong_address_of_the_leader_in_the_list_of_members_keeps_nobody_from_serving() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(hasty())) {
            try (TextClient client = new TextClient(cluster.member(0))) {
                client.update(cluster.member(0), Place.free().peerUrl());
            }
            for (int leader = cluster.leader(); leader != 0; leader = cluster.leader()) {
                cluster.member(leader).stop(); // the one that has run for longest leads then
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
    void two_of_three_are_removed_in_a_hurry_and_the_last_one_goes_on() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(hasty().with("strict-reconfig-check", "false"))) {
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
    void a_member_whose_disk_fails_goes_down_and_can_be_started_again() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(hasty())) {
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
