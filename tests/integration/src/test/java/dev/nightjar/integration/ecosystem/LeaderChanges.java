/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.function.Consumer;

/** Takes a cluster through each kind of leader change: crash, leadership transfer and graceful shutdown. */
final class LeaderChanges {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private LeaderChanges() {}

    /**
     * Runs the scenario.
     *
     * @param afterEvent receives the name of each event and blocks until the client under test has made progress
     */
    static void run(Cluster cluster, Consumer<String> afterEvent) {
        afterEvent.accept("start");
        int first = cluster.leader();
        cluster.server(first).kill();
        afterEvent.accept("leader-killed");
        cluster.server(first).start();
        afterEvent.accept("member-restarted");
        Await.until("leadership is transferred", TIMEOUT, () -> tryMoveLeader(cluster, first));
        afterEvent.accept("leader-moved");
        var _ = cluster.server(first).terminate();
        afterEvent.accept("leader-stopped");
    }

    /** Returns false if the transfer fails, as it does until the target has caught up. */
    private static boolean tryMoveLeader(Cluster cluster, int target) {
        try {
            MoveLeaderRequest request = MoveLeaderRequest.newBuilder()
                    .setTargetID(cluster.id(target))
                    .build();
            var _ = cluster.api(cluster.leader()).maintenance().moveLeader(request);
            return true;
        } catch (StatusRuntimeException e) {
            return false;
        }
    }
}
