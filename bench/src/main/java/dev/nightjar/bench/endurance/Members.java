/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.endurance;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.kv.BackupScenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * A cluster of three members. The first member is the leader and is never restarted. The others go down in turn. Not
 * thread-safe.
 */
final class Members {
    private static final int MEMORY_MIB = 512;

    enum Outage {
        KILL,
        STOP,
        REPLACE
    }

    private final Cluster cluster;
    private final List<String> flags = new ArrayList<>();
    private int follower = 1;

    Members(Trial trial) throws IOException, InterruptedException {
        // The quota is the default, or less in a short run. It limits the history that is retained for the stalled
        // watcher, and the run must exceed that limit.
        long quotaBytes = trial.scale().pick(8L << 20, 2L << 30);
        // etcd refuses to replace a member within five seconds of the restart of another member.
        cluster = trial.open(ClusterSpec.of(3)
                .withMutualTls(true)
                .withMemoryLimit(MEMORY_MIB)
                .withFlags("--strict-reconfig-check=false", "--quota-backend-bytes=" + quotaBytes)
                .withManualStart());
        if (trial.isNightjar()) {
            flags.add("--backup-url="
                    + BackupScenario.newArchiveUrl(cluster.members().getFirst()));
        }
        for (Member member : cluster.members()) {
            member.useSeparateHttpPort();
            member.start(flags.toArray(String[]::new));
        }
        for (Member member : cluster.members()) {
            member.awaitReady();
        }
        flags.add("--initial-cluster-state=existing");
    }

    Cluster cluster() {
        return cluster;
    }

    /** Makes the first member the leader, so that it has the same work in all samples. */
    void restoreLeader() throws InterruptedException {
        int leader = cluster.leader();
        if (leader != 0) {
            call(
                    leader,
                    MaintenanceGrpc.getMoveLeaderMethod(),
                    MoveLeaderRequest.newBuilder().setTargetID(id(0)).build());
        }
    }

    /** Takes the next follower down, and returns its index. */
    int takeDown(Outage outage) throws IOException, InterruptedException {
        follower = follower == 1 ? 2 : 1;
        Member member = cluster.members().get(follower);
        switch (outage) {
            case KILL -> member.kill();
            case STOP -> member.stop();
            case REPLACE -> {
                long id = id(follower);
                member.wipe();
                call(
                        0,
                        ClusterGrpc.getMemberRemoveMethod(),
                        MemberRemoveRequest.newBuilder().setID(id).build());
                call(
                        0,
                        ClusterGrpc.getMemberAddMethod(),
                        MemberAddRequest.newBuilder()
                                .addPeerURLs(member.peerUrl())
                                .build());
            }
        }
        return follower;
    }

    /** Starts the follower that is down, without waiting for it. */
    void bringBack() throws IOException {
        cluster.members().get(follower).start(flags.toArray(String[]::new));
    }

    private long id(int member) throws InterruptedException {
        try (Client client = cluster.connect(member)) {
            return Client.await(client.status()).getHeader().getMemberId();
        }
    }

    private <Q, R> void call(int member, MethodDescriptor<Q, R> method, Q request) throws InterruptedException {
        try (Client client = cluster.connect(member)) {
            Client.await(client.call(method, request));
        }
    }
}
