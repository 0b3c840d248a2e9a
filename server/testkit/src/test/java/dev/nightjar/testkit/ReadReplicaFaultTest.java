/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static dev.nightjar.wire.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.server.StartupException;
import io.grpc.CallOptions;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A read replica survives the faults of the voters, and its own faults do not affect them. */
@Timeout(180)
@Tag("full")
final class ReadReplicaFaultTest {
    private static final int VALUE_BYTES = 1 << 20;

    private static LocalMember addReplica(LocalCluster cluster, String flag, String value) throws StartupException {
        var ports = ClusterSettings.MemberPorts.free();
        new AdminClient(cluster.member(cluster.leader())).addReplica(ports.peerUrl());
        return cluster.join(
                ports,
                ClusterSettings.of(0)
                        .with("read-replica", "true")
                        .with(flag, value)
                        .flags());
    }

    private static LocalMember addReplica(LocalCluster cluster) throws StartupException {
        return addReplica(cluster, "read-replica", "true");
    }

    /**
     * Writes on one member, retrying through an election, and waits until a linearizable read on the other shows it.
     */
    private static void assertReplicated(LocalMember from, LocalMember to, String key) {
        try (var writer = new OperatorClient(from);
                var reader = new OperatorClient(to)) {
            await(() -> writer.put(key, 1).isOk());
            await(() -> reader.http("/readyz").startsWith("200"));
            assertThat(reader.exists(key)).isTrue();
        }
    }

    @Test
    void replica_follows_leader_changes_catches_up_by_snapshot_and_is_removed() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(ClusterSettings.of(3).with("snapshot-count", "10"))) {
            LocalMember replica = addReplica(cluster);
            long id = new AdminClient(replica).id();
            LocalMember firstLeader = cluster.member(cluster.leader());
            firstLeader.kill();
            assertReplicated(replica, replica, "after a crash of the leader");
            firstLeader.start();

            replica.kill();
            cluster.member(cluster.leader()).stop();
            LocalMember leader = cluster.member(cluster.leader());
            truncateLog(leader);
            replica.start();
            assertReplicated(leader, replica, "after an election without the replica");
            try (var client = new OperatorClient(replica)) {
                assertThat(client.http("/metrics"))
                        .contains("etcd_network_snapshot_receive_success{", "\nnightjar_server_is_read_replica 1");
            }

            new AdminClient(leader).remove(id);
            await(replica::isRemoved);
        }
    }

    @Test
    void isolated_replica_fails_health_checks_reads_and_leader_bound_streams_and_then_recovers()
            throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(1)) {
            LocalMember replica = addReplica(cluster);
            // Unlike a new learner, a restarted one gets no election timer from JRaft.
            replica.stop();
            replica.start();
            try (var client = new OperatorClient(replica)) {
                Throwable end = new AdminClient(replica).call(channel -> {
                    Iterator<WatchResponse> watch = watchRequiringLeader(channel);
                    assertThat(watch.next().getCreated()).isTrue();
                    cluster.firewall().isolate(replica.index());
                    return catchThrowable(watch::next);
                });
                assertThat(end).hasMessageContaining("etcdserver: no leader");
                assertThat(client.http("/health")).startsWith("503");
                assertThatThrownBy(() -> client.exists("key", Duration.ofMillis(200)))
                        .isInstanceOf(StatusRuntimeException.class);
                assertThat(client.http("/readyz")).startsWith("503");
            }
            assertReplicated(cluster.member(0), cluster.member(0), "without the replica");
            cluster.firewall().heal();
            assertReplicated(cluster.member(0), replica, "with the replica");
        }
    }

    /** Writes through several snapshots. The first may have begun earlier, and each truncates up to its predecessor. */
    private static void truncateLog(LocalMember leader) {
        try (var client = new OperatorClient(leader)) {
            Set<String> snapshots = new HashSet<>();
            await(() -> {
                var _ = client.put("key", 1);
                String[] names = leader.dataDirectory()
                        .resolve("member/snap")
                        .toFile()
                        .list((_, name) -> name.startsWith("snapshot_"));
                snapshots.addAll(List.of(Objects.requireNonNull(names)));
                return snapshots.size() > 5;
            });
        }
    }

    private static Iterator<WatchResponse> watchRequiringLeader(ManagedChannel channel) {
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER), "true");
        WatchRequest create = WatchRequest.newBuilder()
                .setCreateRequest(WatchCreateRequest.newBuilder().setKey(ByteString.copyFromUtf8("key")))
                .build();
        return ClientCalls.blockingServerStreamingCall(
                ClientInterceptors.intercept(channel, MetadataUtils.newAttachHeadersInterceptor(headers)),
                WatchGrpc.getWatchMethod(),
                CallOptions.DEFAULT,
                create);
    }

    @Test
    void quota_of_the_voters_applies_to_writes_through_a_replica_and_its_own_does_not() throws StartupException {
        ClusterSettings settings = ClusterSettings.of(1)
                .with("quota-backend-bytes", Integer.toString(6 * VALUE_BYTES))
                .with("auto-disarm-nospace", "true");
        try (LocalCluster cluster = LocalCluster.start(settings);
                var client = new OperatorClient(addReplica(cluster, "quota-backend-bytes", "1000"))) {
            assertThat(client.put("large", VALUE_BYTES)).isEqualTo(Status.OK);
            assertThat(client.alarms()).isEmpty();

            await(() -> "etcdserver: mvcc: database space exceeded"
                    .equals(client.put("large", VALUE_BYTES).getDescription()));
            assertThat(client.alarms())
                    .extracting(AlarmMember::getMemberID)
                    .containsExactly(new AdminClient(cluster.member(0)).id());

            client.deleteAndCompact("large");
            await(() -> client.alarms().isEmpty());
        }
    }

    @Test
    void replica_with_a_full_disk_takes_only_itself_out_of_service() throws StartupException {
        try (LocalCluster cluster = LocalCluster.start(1)) {
            LocalMember replica = addReplica(cluster);
            try (var onVoter = new OperatorClient(cluster.member(0));
                    var onReplica = new OperatorClient(replica)) {
                replica.disk().fill();
                await(() -> {
                    assertThat(onVoter.put("large", VALUE_BYTES)).isEqualTo(Status.OK);
                    return onReplica.http("/readyz/storage").contains("the disk is full");
                });
                var _ = onReplica.put("small", 1, 0, Duration.ofMillis(200));
                assertThat(onVoter.alarms()).isEmpty();
            }
            replica.disk().repair();
            assertReplicated(cluster.member(0), replica, "after the repair");
        }
    }
}
