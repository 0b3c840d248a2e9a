/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs a typical operator script, without retries, against a healthy cluster of processes. */
@Timeout(300)
@Tag("operations")
final class RoutineOperationsTest {

    @Test
    void every_step_succeeds_at_the_first_attempt_and_nothing_is_logged_as_an_error() throws IOException {
        Path directory = FreshServer.newDirectory();
        try (Cluster cluster = Cluster.start(ServerKind.NIGHTJAR, directory, 3, "--peer-auto-tls")) {
            int leader = cluster.leader();
            int first = (leader + 1) % 3;
            int second = (leader + 2) % 3;

            // Member add requires stable connections to all three members. The one between the followers is established
            // last.
            MemberAddRequest add = MemberAddRequest.newBuilder()
                    .addPeerURLs(cluster.nextPeerUrl())
                    .setIsLearner(true)
                    .build();
            long added = CompletableFuture.supplyAsync(
                            () -> cluster.api(first).cluster().memberAdd(add),
                            CompletableFuture.delayedExecutor(5, TimeUnit.SECONDS))
                    .join()
                    .getMember()
                    .getID();
            int joined = cluster.join();
            var _ = cluster.api(second)
                    .cluster()
                    .memberPromote(
                            MemberPromoteRequest.newBuilder().setID(added).build());
            assertThat(cluster.api(joined).put("key", "promoted")).isPositive();

            var _ = cluster.api(cluster.leader())
                    .maintenance()
                    .moveLeader(
                            MoveLeaderRequest.newBuilder().setTargetID(added).build());
            remove(cluster, first, joined);
            cluster.server(joined).kill();
            remove(cluster, leader, leader);
            assertThat(cluster.server(leader).terminate()).isIn(0, 143);
            assertThat(cluster.api(first).put("key", "two members")).isPositive();

            IntStream.of(first, second)
                    .parallel()
                    .forEach(member -> cluster.server(member).terminate());
            assertThat(IntStream.range(0, cluster.size())
                            .mapToObj(cluster::server)
                            .flatMap(server -> server.output().lines().stream()))
                    .anyMatch(line -> line.contains("\"level\":\"info\""))
                    .noneMatch(line -> line.contains("\"level\":\"error\""));
        } finally {
            FreshServer.deleteTree(directory);
        }
    }

    private static void remove(Cluster cluster, int via, int member) {
        var _ = cluster.api(via)
                .cluster()
                .memberRemove(MemberRemoveRequest.newBuilder()
                        .setID(cluster.id(member))
                        .build());
    }
}
