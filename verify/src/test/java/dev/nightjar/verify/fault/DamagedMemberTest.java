/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.api.etcdserverpb.AlarmMember;
import dev.nightjar.api.etcdserverpb.AlarmRequest;
import dev.nightjar.api.etcdserverpb.AlarmType;
import dev.nightjar.api.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.Cluster;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.ServerUnderTest;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * One of three members has another value under the same revision, which none of its own checksums can tell. The others
 * find it, and go on without it.
 */
@Timeout(300)
class DamagedMemberTest {
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    private final Path directory = FreshServer.newDirectory();

    DamagedMemberTest() throws IOException {}

    @BeforeEach
    void onlyOnNightjar() {
        assumeTrue(ServerKind.selected().contains(ServerKind.NIGHTJAR), "these are Nightjar's own files");
    }

    @AfterEach
    void deleteDirectory() {
        FreshServer.deleteTree(directory);
    }

    /** Stops a follower, damages its files and returns its number. */
    private static int damageOne(Cluster cluster) throws IOException {
        cluster.api(0).put("key", "the right value");
        cluster.awaitAgreement();
        int damaged = (cluster.leader() + 1) % cluster.size();
        var _ = cluster.server(damaged).terminate();
        StoreDamage.replace(cluster.server(damaged).dataDirectory(), "the right value", "the wrong value");
        return damaged;
    }

    private static List<AlarmMember> alarms(ApiClient api) {
        return api.maintenance().alarm(AlarmRequest.getDefaultInstance()).getAlarmsList();
    }

    /** The alarm is for the member that is wrong and for no other one; nobody writes any more, and everybody reads. */
    private static void assertFound(Cluster cluster, long id) {
        ApiClient leader = cluster.api(cluster.leader());
        Await.until("an alarm", PATIENCE, () -> !alarms(leader).isEmpty());
        assertThat(alarms(leader))
                .containsExactly(AlarmMember.newBuilder()
                        .setMemberID(id)
                        .setAlarm(AlarmType.CORRUPT)
                        .build());
        for (int i = 0; i < cluster.size(); i++) {
            ApiClient api = cluster.api(i);
            assertThatThrownBy(() -> api.put("key", "more")).hasMessage("DATA_LOSS: etcdserver: corrupt cluster");
            assertThat(api.revision()).isPositive();
        }
    }

    /** Nobody is removed before the others have been connected for some seconds. */
    private static boolean isRemoved(ApiClient api, long id) {
        try {
            var _ = api.cluster()
                    .memberRemove(MemberRemoveRequest.newBuilder().setID(id).build());
            return true;
        } catch (StatusRuntimeException e) {
            return e.getStatus().getCode() == Status.Code.NOT_FOUND;
        }
    }

    /** Without the member and its alarm all is as before. */
    private static void assertGoesOnWithout(Cluster cluster, int damaged, long id) {
        ApiClient leader = cluster.api(cluster.leader());
        Await.until("the member out", PATIENCE, () -> isRemoved(leader, id));
        var _ = leader.maintenance()
                .alarm(AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                        .setMemberID(id)
                        .setAlarm(AlarmType.CORRUPT)
                        .build());
        assertThat(cluster.server(damaged).awaitExit(PATIENCE)).isZero();
        assertThat(leader.put("key", "another")).isPositive();
        cluster.awaitAgreement();
        assertThat(alarms(leader)).isEmpty();
    }

    @Test
    void it_does_not_start_if_it_is_to_compare_itself_and_is_found_by_the_leader_if_not() throws IOException {
        try (Cluster cluster = Cluster.start(ServerKind.NIGHTJAR, directory, 3, "--corrupt-check-time=1s")) {
            int damaged = damageOne(cluster);
            ServerUnderTest server = cluster.server(damaged);
            server.launchWith("--feature-gates=InitialCorruptCheck=true");
            assertThat(server.awaitExit(ServerUnderTest.START_LIMIT)).isEqualTo(1);
            assertThat(server.output().lines()).anyMatch(line -> line.contains("found data inconsistency with peers"));

            server.start();
            long id = cluster.id(damaged);
            assertFound(cluster, id);
            assertGoesOnWithout(cluster, damaged, id);
        }
    }

    @Test
    void it_is_found_by_the_hashes_of_a_compaction() throws IOException {
        try (Cluster cluster = Cluster.start(ServerKind.NIGHTJAR, directory, 3, "--compact-hash-check-time=1s")) {
            int damaged = damageOne(cluster);
            cluster.server(damaged).start();
            ApiClient leader = cluster.api(cluster.leader());
            leader.compact(leader.put("other", "value"));
            assertFound(cluster, cluster.id(damaged));
        }
    }
}
