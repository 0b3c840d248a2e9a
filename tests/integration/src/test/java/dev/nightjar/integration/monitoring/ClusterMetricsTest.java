/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.monitoring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Peer metrics, as used by dashboards and alert rules, before and after a member dies. */
@OnEveryServer(ClusterSize.ONE)
@Tag("operations")
class ClusterMetricsTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final Path directory;
    private final Cluster cluster;

    ClusterMetricsTest(ServerKind kind) throws IOException {
        directory = FreshServer.newDirectory();
        cluster = Cluster.start(kind, directory, 3);
    }

    @AfterEach
    void stop() {
        cluster.close();
        FreshServer.deleteTree(directory);
    }

    /** Waits until each series exists with a value that matches the regular expression {@code value}. */
    private void awaitSeries(int member, String value, List<String> series) {
        for (String name : series) {
            Pattern line = Pattern.compile("(?m)^" + Pattern.quote(name) + " " + value + "$");
            Await.until(
                    name + " is " + value,
                    TIMEOUT,
                    () -> line.matcher(ServerHttp.get(cluster.server(member), "/metrics")
                                    .body())
                            .find());
        }
    }

    @Test
    void leader_reports_active_and_disconnected_peers() {
        int leader = cluster.leader();
        int victim = (leader + 1) % 3;
        String self = Long.toHexString(cluster.id(leader));
        String other = Long.toHexString(cluster.id(victim));
        String peerLabels = "{Local=\"" + self + "\",Remote=\"" + other + "\"}";
        String toLabel = "{To=\"" + other + "\"}";
        cluster.api(leader).put("key", "value");
        awaitSeries(
                leader,
                "1",
                List.of("etcd_network_active_peers" + peerLabels, "etcd_network_known_peers" + peerLabels));
        awaitSeries(
                leader,
                "[1-9].*",
                List.of(
                        "etcd_network_peer_sent_bytes_total" + toLabel,
                        "etcd_network_peer_received_bytes_total{From=\"" + other + "\"}",
                        "etcd_network_peer_round_trip_time_seconds_bucket{To=\"" + other + "\",le=\"0.8192\"}",
                        "etcd_network_peer_round_trip_time_seconds_bucket{To=\"" + other + "\",le=\"+Inf\"}"));
        assertThat(ServerHttp.metric(cluster.server(leader), "etcd_server_learner_promote_successes"))
                .isZero();

        cluster.server(victim).kill();
        awaitSeries(
                leader,
                "[1-9].*",
                List.of(
                        "etcd_network_peer_sent_failures_total" + toLabel,
                        "etcd_network_disconnected_peers_total" + peerLabels));
        awaitSeries(leader, "0", List.of("etcd_network_active_peers" + peerLabels));
        awaitSeries(leader, "1", List.of("etcd_network_known_peers" + peerLabels));
    }
}
