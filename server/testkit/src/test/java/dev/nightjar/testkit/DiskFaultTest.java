/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.health.HealthCheckResponse.ServingStatus;
import dev.nightjar.server.StartupException;
import dev.nightjar.wire.testing.Polling;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Frozen, slow and full disks in a cluster, and the alarms that report them. */
@Tag("full")
@Timeout(300)
@SuppressWarnings("NullAway.Init") // every test calls start
class DiskFaultTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Duration SHORT_TIMEOUT = Duration.ofMillis(300);
    private static final int LARGE = 1 << 20;
    private static final String NO_SPACE = "etcdserver: mvcc: database space exceeded";

    private LocalCluster cluster;
    private List<OperatorClient> clients;
    private int first;

    private void start(ClusterSettings settings) throws StartupException {
        cluster = LocalCluster.start(settings);
        clients = cluster.members().stream().map(OperatorClient::new).toList();
        clients.forEach(client -> assertThat(client.put("start", 1)).isEqualTo(Status.OK));
        first = cluster.leader();
    }

    @AfterEach
    void stop() {
        forEachDisk(LocalDisk::repair);
        clients.forEach(OperatorClient::close);
        cluster.close();
    }

    private void forEachDisk(Consumer<LocalDisk> action) {
        cluster.members().forEach(member -> action.accept(member.disk()));
    }

    private OperatorClient firstLeader() {
        return clients.get(first);
    }

    private OperatorClient follower() {
        return clients.get((first + 1) % clients.size());
    }

    private static void await(String what, BooleanSupplier condition) {
        Polling.await().alias(what).atMost(TIMEOUT).until(condition::getAsBoolean);
    }

    private void awaitHealthy(OperatorClient client) {
        await("health", () -> client.http("/health").startsWith("200"));
    }

    @Test
    void leader_with_a_frozen_disk_is_replaced_and_rejoins() throws Exception {
        start(TestSettings.stableLeader(3));
        Iterator<ServingStatus> watched = firstLeader().watchGrpcHealth();
        assertThat(watched.next()).isEqualTo(ServingStatus.SERVING);
        long id = firstLeader().status().getHeader().getMemberId();
        cluster.member(first).disk().freeze();

        await("a write under another leader", () -> {
            long leader = follower().status().getLeader();
            return follower().put("new", 1, 0, SHORT_TIMEOUT).isOk() && leader != 0 && leader != id;
        });

        for (String path : List.of("/health", "/health?serializable=true", "/livez", "/readyz")) {
            assertThat(firstLeader().http(path)).as(path).startsWith("503").contains("stalled");
        }
        assertThat(firstLeader().http("/metrics")).contains("nightjar_server_stalled 1", "etcd_server_is_leader 0");
        assertThat(firstLeader().grpcHealth()).isEqualTo(ServingStatus.NOT_SERVING);
        assertThat(watched.next()).isEqualTo(ServingStatus.NOT_SERVING);
        assertThat(firstLeader().status().getLeader()).isNotEqualTo(id);
        assertThatThrownBy(() -> firstLeader().exists("new", SHORT_TIMEOUT)).isInstanceOf(StatusRuntimeException.class);

        cluster.member(first).disk().repair();
        awaitHealthy(firstLeader());
        assertThat(watched.next()).isEqualTo(ServingStatus.SERVING);
        assertThat(firstLeader().exists("new")).isTrue();
        assertThat(firstLeader().put("again", 1)).isEqualTo(Status.OK);
    }

    @Test
    void lease_expires_although_the_idle_leader_cannot_apply() throws Exception {
        start(TestSettings.stableLeader(3));
        assertThat(follower().put("leased", 1, follower().grant(5), TIMEOUT)).isEqualTo(Status.OK);
        cluster.member(first).disk().freezeStore();

        await("the end of the lease", () -> !follower().exists("leased"));
        await("another leader", () -> cluster.leader() != first);

        assertThat(follower().put("new", 1)).isEqualTo(Status.OK);
        assertThat(firstLeader().http("/livez")).startsWith("503").contains("apply");
    }

    @Test
    void one_full_disk_stops_neither_writes_nor_leases_and_a_second_one_raises_the_alarm() throws Exception {
        start(TestSettings.stableLeader(3));
        assertThat(follower().put("leased", 1, follower().grant(5), TIMEOUT)).isEqualTo(Status.OK);
        cluster.member(first).disk().fill();

        for (int i = 0; i < 24; i++) { // exceeds the disk reserve
            await("a write", () -> follower().put("large", LARGE).isOk());
            assertThat(firstLeader().put("small", 1, 0, Duration.ofMillis(20)).getDescription())
                    .isNotEqualTo(NO_SPACE);
        }
        await("the end of the lease", () -> !follower().exists("leased"));

        await("another leader", () -> cluster.leader() != first);
        awaitHealthy(follower());
        assertThat(follower().alarms()).isEmpty();
        assertThat(firstLeader().http("/health")).startsWith("503").contains("disk is full");
        assertThat(firstLeader().http("/readyz")).startsWith("503");
        assertThat(firstLeader().http("/livez")).startsWith("200");

        cluster.member((first + 2) % 3).disk().fill();
        await(
                "the alarm",
                () -> NO_SPACE.equals(follower().put("some", 32 << 10).getDescription()));
        assertThat(follower().alarms()).isNotEmpty();

        forEachDisk(LocalDisk::repair);
        // Both full members may have proposed an alarm, and the second one can commit after the first is disarmed.
        await("a write and health", () -> {
            follower().disarm();
            return firstLeader().put("again", 1).isOk()
                    && firstLeader().http("/health").startsWith("200");
        });
    }

    @Test
    void alarm_does_not_return_when_a_write_arrives_right_after_space_was_freed() throws Exception {
        start(TestSettings.stableLeader(1));
        OperatorClient client = firstLeader();
        forEachDisk(LocalDisk::fill);
        await("the alarm", () -> NO_SPACE.equals(client.put("some", 256 << 10).getDescription()));

        forEachDisk(LocalDisk::repair);
        client.disarm();

        await("a write", () -> {
            Status status = client.put("again", 1);
            assertThat(status.getDescription()).isNotEqualTo(NO_SPACE);
            return status.isOk();
        });
        assertThat(client.alarms()).isEmpty();
    }

    @Test
    void leader_is_removed_although_its_first_choice_of_successor_is_full() throws Exception {
        start(TestSettings.stableLeader(4).with("strict-reconfig-check", "false"));
        AdminClient leader = new AdminClient(cluster.member(first));
        // Among equally up-to-date voters, the one with the lowest ID is tried first.
        LocalMember full = cluster.members().stream()
                .filter(member -> !member.equals(leader.member()))
                .min(Comparator.comparing(member -> new AdminClient(member).id(), Long::compareUnsigned))
                .orElseThrow();
        full.disk().fill();
        OperatorClient fullClient = clients.get(cluster.members().indexOf(full));
        await("a failed check", () -> fullClient.http("/health").startsWith("503"));

        assertThat(leader.remove(leader.id())).hasSize(3);
    }

    @Test
    void alarm_is_raised_when_all_disks_are_full_and_the_cluster_recovers() throws Exception {
        start(TestSettings.stableLeader(3));
        forEachDisk(LocalDisk::fill);

        await(
                "the alarm",
                () -> NO_SPACE.equals(follower().put("some", 256 << 10).getDescription()));
        clients.forEach(client -> assertThat(client.http("/health")).contains("ALARM NOSPACE"));

        forEachDisk(LocalDisk::repair);
        await("a write", () -> {
            follower().disarm();
            return follower().put("again", 1).isOk();
        });
    }

    @Test
    void leader_does_not_change_while_all_disks_are_frozen() throws Exception {
        start(TestSettings.stableLeader(3));
        long term = follower().status().getRaftTerm();
        forEachDisk(LocalDisk::freeze);

        assertThat(firstLeader().put("stuck", 1, 0, Duration.ofSeconds(2)).getCode())
                .isEqualTo(Status.Code.DEADLINE_EXCEEDED);
        clients.forEach(
                client -> await("a failed check", () -> client.http("/livez").startsWith("503")));
        // Gives the leader time to withdraw wrongly.
        assertThat(firstLeader().put("stuck", 1, 0, Duration.ofSeconds(2)).isOk())
                .isFalse();
        assertThat(firstLeader().http("/metrics")).contains("etcd_server_is_leader 1");

        forEachDisk(LocalDisk::repair);
        clients.forEach(this::awaitHealthy);
        assertThat(follower().put("again", 1)).isEqualTo(Status.OK);
        assertThat(follower().status().getRaftTerm()).isEqualTo(term);
    }

    @Test
    void alarm_is_visible_on_every_member_once_it_is_reported() throws Exception {
        start(TestSettings.stableLeader(3).with("quota-backend-bytes", String.valueOf(LARGE)));
        OperatorClient lagging = follower();
        cluster.member((first + 1) % 3).disk().slowDown(Duration.ofMillis(150));

        assertThat(firstLeader().put("large", LARGE).getDescription()).isEqualTo(NO_SPACE);
        assertThat(lagging.http("/health")).startsWith("503").contains("ALARM NOSPACE");
        assertThat(lagging.alarms()).extracting(AlarmMember::getAlarm).containsExactly(AlarmType.NOSPACE);

        firstLeader().disarm();
        assertThat(lagging.http("/health")).startsWith("200");

        assertThat(firstLeader().put("large", LARGE).getDescription()).isEqualTo(NO_SPACE);
        assertThat(lagging.alarms()).isNotEmpty();
        firstLeader().disarm();
        // The lagging member still sees the alarm that was disarmed.
        assertThat(lagging.put("large", LARGE).getDescription()).isEqualTo(NO_SPACE);
        assertThat(firstLeader().alarms()).isNotEmpty();

        var _ = firstLeader()
                .alarm(AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                        .setAlarm(AlarmType.CORRUPT)
                        .build());
        assertThat(lagging.http("/readyz")).startsWith("503").contains("CORRUPT");
        firstLeader().disarm();
        assertThat(lagging.http("/readyz")).startsWith("200");
    }
}
