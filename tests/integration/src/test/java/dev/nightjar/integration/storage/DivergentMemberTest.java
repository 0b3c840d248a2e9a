/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * One of three members has a different value at the same revision, with valid checksums. The hash checks must detect
 * the divergence, and the cluster must work again once the member is removed.
 */
@Timeout(300)
@Tag("faults")
class DivergentMemberTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final Path directory = FreshServer.newDirectory();

    DivergentMemberTest() throws IOException {}

    @BeforeEach
    void assumeNightjar() {
        assumeTrue(ServerKind.selected().contains(ServerKind.NIGHTJAR), "depends on Nightjar's file formats");
    }

    @AfterEach
    void deleteDirectory() {
        FreshServer.deleteTree(directory);
    }

    /** Stops a follower, changes a value in its files and returns its index. */
    private static int corruptFollower(Cluster cluster) throws IOException {
        cluster.api(0).put("key", "the right value");
        cluster.awaitConvergence();
        int divergent = (cluster.leader() + 1) % cluster.size();
        var _ = cluster.server(divergent).terminate();
        StoreCorruptor.replace(cluster.server(divergent).dataDirectory(), "the right value", "the wrong value");
        return divergent;
    }

    private static List<AlarmMember> alarms(ApiClient api) {
        return api.maintenance().alarm(AlarmRequest.getDefaultInstance()).getAlarmsList();
    }

    /**
     * Asserts that a CORRUPT alarm is raised for this member only, that all members reject writes, and that only the
     * others serve reads.
     */
    private static void assertCorruptAlarm(Cluster cluster, long id) {
        ApiClient leader = cluster.api(cluster.leader());
        Await.until("an alarm", TIMEOUT, () -> !alarms(leader).isEmpty());
        assertThat(alarms(leader))
                .containsExactly(AlarmMember.newBuilder()
                        .setMemberID(id)
                        .setAlarm(AlarmType.CORRUPT)
                        .build());
        for (int i = 0; i < cluster.size(); i++) {
            ApiClient api = cluster.api(i);
            assertThatThrownBy(() -> api.put("key", "more")).hasMessage("DATA_LOSS: etcdserver: corrupt cluster");
            if (cluster.id(i) == id) {
                assertThatThrownBy(api::revision).hasMessage("DATA_LOSS: etcdserver: corrupt cluster");
            } else {
                assertThat(api.revision()).isPositive();
            }
        }
    }

    /** Attempts to remove a member. Removal is rejected until the others have been connected for a few seconds. */
    private static boolean tryRemove(ApiClient api, long id) {
        try {
            var _ = api.cluster()
                    .memberRemove(MemberRemoveRequest.newBuilder().setID(id).build());
            return true;
        } catch (StatusRuntimeException e) {
            return e.getStatus().getCode() == Status.Code.NOT_FOUND;
        }
    }

    /** Asserts that the cluster accepts writes again after removing the member and disarming its alarm. */
    private static void assertRecoversAfterRemoval(Cluster cluster, int divergent, long id) {
        ApiClient leader = cluster.api(cluster.leader());
        Await.until("removal of the member", TIMEOUT, () -> tryRemove(leader, id));
        var _ = leader.maintenance()
                .alarm(AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                        .setMemberID(id)
                        .setAlarm(AlarmType.CORRUPT)
                        .build());
        assertThat(cluster.server(divergent).awaitExit(TIMEOUT)).isZero();
        assertThat(leader.put("key", "another")).isPositive();
        cluster.awaitConvergence();
        assertThat(alarms(leader)).isEmpty();
    }

    @Test
    void divergence_is_detected_by_the_initial_and_the_periodic_check() throws IOException {
        try (Cluster cluster = Cluster.start(ServerKind.NIGHTJAR, directory, 3, "--corrupt-check-time=1s")) {
            int divergent = corruptFollower(cluster);
            ServerUnderTest server = cluster.server(divergent);
            server.launchWith("--feature-gates=InitialCorruptCheck=true");
            assertThat(server.awaitExit(ServerUnderTest.START_TIMEOUT)).isEqualTo(1);
            assertThat(server.output().lines()).anyMatch(line -> line.contains("found data inconsistency with peers"));

            server.start();
            long id = cluster.id(divergent);
            assertCorruptAlarm(cluster, id);
            assertRecoversAfterRemoval(cluster, divergent, id);
        }
    }

    @Test
    void divergence_is_detected_by_the_compaction_hash_check() throws IOException {
        try (Cluster cluster = Cluster.start(ServerKind.NIGHTJAR, directory, 3, "--compact-hash-check-time=1s")) {
            int divergent = corruptFollower(cluster);
            ApiClient healthy = cluster.api((divergent + 1) % 3);
            healthy.compact(healthy.put("other", "value"));
            // While only one of the others has its hash, there is no majority, and the alarm would name no member.
            for (int other = 1; other <= 2; other++) {
                var _ = cluster.server((divergent + other) % 3)
                        .output()
                        .await("finished scheduled compaction", TIMEOUT);
            }
            cluster.server(divergent).start();
            assertCorruptAlarm(cluster, cluster.id(divergent));
        }
    }
}
