/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.v1.AddReplicaRequest;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Adds read replicas, and makes lagging members depend on a Raft snapshot. Thread-safe. */
public final class Replicas {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** The log is kept back to the previous snapshot, and one more snapshot may already be in progress. */
    private static final int SNAPSHOTS_TO_TRUNCATE = 3;

    private Replicas() {}

    /** Adds a read replica through the first member, and waits until it serves. */
    public static LocalMember add(LocalCluster cluster) throws StartupException {
        return add(cluster, MemberPorts.free());
    }

    /** Like {@link #add(LocalCluster)}, on the given ports. */
    public static LocalMember add(LocalCluster cluster, MemberPorts ports) throws StartupException {
        try (ApiClient api =
                new ApiClient(URI.create(cluster.member(0).endpoint()).getAuthority())) {
            register(api, ports.peerUrl());
        }
        return cluster.join(ports, Map.of("read-replica", "true"));
    }

    /** Calls {@code Admin.AddReplica}, and retries if an election leaves the outcome unknown. */
    static void register(ApiClient api, String peerUrl) {
        AddReplicaRequest request =
                AddReplicaRequest.newBuilder().addPeerUrls(peerUrl).build();
        MemberListRequest list =
                MemberListRequest.newBuilder().setLinearizable(true).build();
        Await.untilSuccess("a new read replica", TIMEOUT, () -> {
            if (api.cluster().memberList(list).getMembersList().stream()
                    .noneMatch(member -> member.getPeerURLsList().contains(peerUrl))) {
                var _ = AdminGrpc.newBlockingStub(api.channel())
                        .withDeadlineAfter(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS)
                        .addReplica(request);
            }
        });
    }

    /** Appends entries that leave the store unchanged, until each of the voters has truncated its current Raft log. */
    public static void awaitLogTruncation(List<String> voterEndpoints) {
        List<Double> before =
                voterEndpoints.stream().map(Replicas::snapshotsSaved).toList();
        for (int i = 0; i < voterEndpoints.size(); i++) {
            String endpoint = voterEndpoints.get(i);
            double target = before.get(i) + SNAPSHOTS_TO_TRUNCATE;
            try (ApiClient api = new ApiClient(endpoint)) {
                Await.until("Raft snapshots on " + endpoint, TIMEOUT, () -> {
                    for (int entries = 0; entries < 20; entries++) {
                        Await.untilSuccess("a write", TIMEOUT, () -> api.delete("absent key"));
                    }
                    return snapshotsSaved(endpoint) >= target;
                });
            }
        }
    }

    private static double snapshotsSaved(String endpoint) {
        return ServerHttp.metricSum(endpoint, "etcd_debugging_snap_save_total_duration_seconds_count");
    }

    /** Returns the number of Raft snapshots that a member has received since it started. */
    public static double snapshotsReceived(String endpoint) {
        return ServerHttp.metricSum(endpoint, "etcd_network_snapshot_receive_success");
    }
}
