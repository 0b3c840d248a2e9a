/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.ReadView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.proto.authpb.User;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.LeaseCommand;
import dev.nightjar.state.apply.Requests;
import dev.nightjar.state.apply.TestStateMachine;
import dev.nightjar.state.auth.AuthSnapshot;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.Lessor;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Installing a snapshot also replaces the state other than keys. */
class SnapshotStateTest {
    @TempDir
    Path directory;

    private TestStateMachine leader;
    private TestStateMachine follower;

    @BeforeEach
    void open() throws IOException {
        leader = new TestStateMachine(directory.resolve("leader"));
        follower = new TestStateMachine(directory.resolve("follower"));
    }

    @AfterEach
    void close() throws IOException {
        leader.close();
        follower.close();
    }

    private static void grant(TestStateMachine state, long id, long millis) {
        var _ = state.apply(CommandType.LEASE_GRANT, new LeaseCommand(id, 10, millis));
    }

    private static void put(TestStateMachine state, String key, long lease) {
        var _ = state.apply(
                CommandType.PUT, Requests.put(key, "v").setLease(lease).build());
    }

    private static Map<Long, String> leases(TestStateMachine state) {
        Map<Long, String> leases = new TreeMap<>();
        for (Lease lease : state.lessor.all()) {
            List<String> keys = lease.keys().stream()
                    .map(key -> new String(key, StandardCharsets.UTF_8))
                    .toList();
            leases.put(lease.id(), lease.ttlSeconds() + " s, " + lease.recordedMillis() + " ms, " + keys);
        }
        return leases;
    }

    private void install() throws IOException {
        follower.install(leader.save(directory.resolve("snapshot" + leader.index())));
    }

    @Test
    void replaced_leases_are_freed_while_a_read_of_the_old_state_is_open() throws IOException {
        for (TestStateMachine state : List.of(leader, follower)) {
            grant(state, 1, 0);
            put(state, "a", 1);
        }
        put(leader, "b", 1);
        WeakReference<Lease> replaced = new WeakReference<>(follower.lessor.find(1));
        byte[] key = "a".getBytes(StandardCharsets.UTF_8);

        try (ReadView view = follower.store.view(0);
                StoreBackup _ = StoreBackup.take(follower.store, follower.registries);
                BaseRecords _ = BaseRecords.take(follower.store, follower.registries)) {
            install();
            System.gc();

            assertThat(replaced.get()).isNull();
            assertThat(view.range(RangeQuery.of(key)).count()).isOne();
        }
    }

    @Test
    void snapshot_replaces_members_alarms_version_and_users() throws IOException {
        var _ = leader.apply(
                CommandType.MEMBER_SET,
                Member.newBuilder().setID(5).setName("five").build());
        var _ = leader.apply(
                CommandType.ALARM,
                AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                        .setMemberID(5)
                        .setAlarm(AlarmType.NOSPACE)
                        .build());
        var _ = leader.apply(
                CommandType.DOWNGRADE,
                DowngradeRequest.newBuilder()
                        .setAction(DowngradeRequest.DowngradeAction.ENABLE)
                        .setVersion("3.6.0")
                        .build());
        User user = User.newBuilder().setName(ByteString.copyFromUtf8("u")).build();
        leader.registries.auth().restore(new AuthSnapshot(true, 9, List.of(user), List.of()));
        leader.commit();

        install();
        assertThat(follower.members.all()).isEqualTo(leader.members.all()).hasSize(1);
        assertThat(follower.alarms.isRaised(AlarmType.NOSPACE)).isTrue();
        assertThat(follower.registries.version().current()).isEqualTo("3.6");
        assertThat(follower.registries.auth().view().snapshot())
                .isEqualTo(leader.registries.auth().view().snapshot());
        assertThat(follower.store.appliedIndex()).isEqualTo(leader.store.appliedIndex());
    }

    @Test
    void snapshot_replaces_leases_and_their_keys() throws IOException {
        for (TestStateMachine state : List.of(leader, follower)) {
            grant(state, 1, 0);
            grant(state, 2, 0);
            put(state, "a", 1);
            put(state, "b", 2);
        }
        var _ = leader.apply(
                CommandType.LEASE_REVOKE,
                LeaseRevokeRequest.newBuilder().setID(2).build());
        grant(leader, 3, 500);
        put(leader, "a", 3);
        put(leader, "c", 1);
        install();
        assertThat(leases(follower)).isEqualTo(leases(leader)).containsOnlyKeys(1L, 3L);
        for (TestStateMachine state : List.of(leader, follower)) {
            put(state, "a", 1);
            grant(state, 4, 700);
            var _ = state.apply(
                    CommandType.LEASE_REVOKE,
                    LeaseRevokeRequest.newBuilder().setID(3).build());
        }
        assertThat(leases(follower))
                .isEqualTo(leases(leader))
                .containsEntry(1L, "10 s, 0 ms, [a, c]")
                .containsOnlyKeys(1L, 4L);
    }

    @Test
    void former_leader_does_not_expire_leases_from_stale_state() throws IOException {
        for (TestStateMachine state : List.of(leader, follower)) {
            grant(state, 1, 0);
        }
        follower.lessor.promote(1, () -> 0, 0);
        put(leader, "a", 1);
        var _ = leader.apply(CommandType.LEASE_CLOCK, new LeaseCommand(0, 0, 5000));
        install();
        assertThat(follower.lessor.takeExpired(new Lessor.Time(1, 25_000), 10)).isEmpty();

        follower.lessor.promote(3, () -> 0, 0);
        Lease lease = Objects.requireNonNull(follower.lessor.find(1));
        assertThat(follower.lessor.takeExpired(new Lessor.Time(3, 25_000), 10))
                .containsExactly(new Lessor.Expiry(lease, 0));
    }
}
