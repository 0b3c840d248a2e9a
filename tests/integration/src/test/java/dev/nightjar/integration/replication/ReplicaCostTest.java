/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.replication;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Replicas;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.net.URI;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Counts the work that a read replica's watchers cause on a voter. {@code bench/run replicas} measures its CPU time.
 */
@Tag("operations")
class ReplicaCostTest {
    private static final int PUTS = 20;
    private static final String VALUE = "v".repeat(256);

    /** The work of the voter for {@link #PUTS} puts. */
    private record Cost(long raftEntries, double peerBytes) {}

    @Test
    void work_of_a_voter_per_put_does_not_depend_on_the_watchers_of_a_replica() throws StartupException {
        // Rare heartbeats keep the traffic independent of how long the puts take.
        ClusterSettings settings =
                ClusterSettings.of(1).with("heartbeat-interval", "5000").with("election-timeout", "50000");
        try (LocalCluster cluster = LocalCluster.start(settings)) {
            String voter = address(cluster.member(0));
            String replica = address(Replicas.add(cluster));

            Cost few = measure(voter, replica, 10);
            Cost many = measure(voter, replica, 5000);

            assertThat(many.raftEntries()).isEqualTo(few.raftEntries()).isEqualTo(PUTS);
            assertThat(few.peerBytes()).isGreaterThan(PUTS * VALUE.length());
            // One byte per event would multiply the traffic by ten.
            assertThat(many.peerBytes()).isLessThan(2 * few.peerBytes());
        }
    }

    private static Cost measure(String voter, String replica, int count) {
        try (ApiClient api = new ApiClient(voter);
                Watchers watchers = new Watchers(replica, "key")) {
            watchers.watch(count - 5);
            watchers.subscribe(5);
            long entries = logIndex(api);
            double bytes = peerBytes(voter);
            for (int i = 1; i <= PUTS; i++) {
                api.put("key", VALUE);
                watchers.awaitEvents((long) i * count);
            }
            assertThat(ServerHttp.metricSum(replica, "etcd_debugging_mvcc_watcher_total"))
                    .isGreaterThanOrEqualTo(count);
            assertThat(ServerHttp.metricSum(voter, "etcd_debugging_mvcc_watcher_total"))
                    .isZero();
            assertThat(ServerHttp.metricSum(voter, "etcd_debugging_mvcc_events_total"))
                    .isZero();
            return new Cost(logIndex(api) - entries, peerBytes(voter) - bytes);
        }
    }

    private static long logIndex(ApiClient api) {
        var status = api.maintenance().status(StatusRequest.getDefaultInstance());
        return status.getRaftIndex() - status.getHeader().getRevision();
    }

    private static double peerBytes(String endpoint) {
        return ServerHttp.metricSum(endpoint, "etcd_network_peer_sent_bytes_total")
                + ServerHttp.metricSum(endpoint, "etcd_network_peer_received_bytes_total");
    }

    private static String address(LocalMember member) {
        return URI.create(member.endpoint()).getAuthority();
    }
}
