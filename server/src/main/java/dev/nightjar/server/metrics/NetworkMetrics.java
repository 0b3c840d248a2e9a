/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import io.prometheus.metrics.core.metrics.Counter;
import io.prometheus.metrics.core.metrics.Gauge;
import io.prometheus.metrics.core.metrics.Histogram;

/** The metrics of what passes between members; labels are their ids. Any thread. */
public final class NetworkMetrics {
    private static final String TO = "To";
    private static final String FROM = "From";
    private static final String[] BOTH = {"Local", "Remote"};

    public final Counter sentBytes;
    public final Counter receivedBytes;
    public final Counter sendFailures;
    public final Counter receiveFailures;
    public final Counter disconnections;
    public final Histogram roundTrip;
    public final LivePeers known;
    public final LivePeers active;
    public final Snapshots sentSnapshots;
    public final Snapshots receivedSnapshots;

    /**
     * Snapshots that go one way.
     *
     * @param underWay those that have not ended
     * @param seconds how long those took that arrived
     */
    public record Snapshots(Counter arrived, Counter failed, Gauge underWay, Histogram seconds) {}

    NetworkMetrics(MetricFamilies all) {
        sentBytes = all.labelled("etcd_network_peer_sent_bytes_total", "Bytes of messages sent to another member.", TO);
        receivedBytes = all.labelled(
                "etcd_network_peer_received_bytes_total", "Bytes of messages received from another member.", FROM);
        sendFailures = all.labelled(
                "etcd_network_peer_sent_failures_total",
                "Requests to another member that could not be sent or were not answered.",
                TO);
        receiveFailures = all.labelled(
                "etcd_network_peer_received_failures_total",
                "Messages of another member that were refused or could not be read.",
                FROM);
        disconnections = all.labelled(
                "etcd_network_disconnected_peers_total", "Times that the connection to a member was lost.", BOTH);
        roundTrip = all.labelled(
                "etcd_network_peer_round_trip_time_seconds",
                "Time until another member answers a ping, of which there is one every few seconds.",
                0.0001,
                16,
                TO);
        known = all.peers("etcd_network_known_peers", "1 for each member of the cluster, this one included.", BOTH);
        active = all.peers("etcd_network_active_peers", "1 for each member that this one is connected to.", BOTH);
        sentSnapshots = snapshots(all, "send", "that another member loads from this one", TO);
        receivedSnapshots = snapshots(all, "receive", "that this member loads from another one", FROM);
    }

    private static Snapshots snapshots(MetricFamilies all, String way, String which, String label) {
        String name = "etcd_network_snapshot_" + way + "_";
        return new Snapshots(
                all.labelled(name + "success", "Snapshots " + which + ": those that are in place.", label),
                all.labelled(name + "failures", "Snapshots " + which + ": those that failed.", label),
                all.gauge(name + "inflights_total", "Snapshots " + which + ": those that are under way.", label),
                all.labelled(
                        name + "total_duration_seconds",
                        "Time until a snapshot is in place " + which + ".",
                        0.1,
                        10,
                        label));
    }
}
