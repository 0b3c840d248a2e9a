/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static dev.nightjar.wire.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserListRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.health.HealthCheckResponse;
import dev.nightjar.proto.v3lockpb.LockGrpc;
import dev.nightjar.proto.v3lockpb.LockRequest;
import dev.nightjar.server.StartupException;
import io.grpc.CallOptions;
import io.grpc.Metadata;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What clients can do on a read replica. All tests share one voter and one replica. */
@Timeout(120)
final class ReadReplicaTest {
    private static LocalCluster cluster;
    private static LocalMember voter;
    private static LocalMember replica;

    @BeforeAll
    static void start() throws StartupException {
        cluster = LocalCluster.start(
                ClusterSettings.of(1).with("bcrypt-cost", "4").with("max-read-replicas", "3"));
        voter = cluster.member(0);
        var ports = ClusterSettings.MemberPorts.free();
        new AdminClient(voter).addReplica(ports.peerUrl());
        replica = cluster.join(ports, Map.of("read-replica", "true"));
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @Test
    void replica_forwards_writes_and_reads_linearizably() {
        try (TextClient onVoter = new TextClient(voter);
                TextClient onReplica = new TextClient(replica)) {
            for (int i = 0; i < 20; i++) {
                onVoter.put("key", "voter " + i);
                assertThat(onReplica.get("key")).isEqualTo("voter " + i);
                onReplica.put("key", "replica " + i);
                assertThat(onVoter.get("key")).isEqualTo("replica " + i);
            }
        }
    }

    @Test
    void sole_voter_reads_a_write_that_the_replica_applied_first() throws Exception {
        try (TextClient onVoter = new TextClient(voter);
                TextClient onReplica = new TextClient(replica)) {
            Future<RangeResponse> read;
            voter.disk().freezeStore();
            try {
                onReplica.put("overtaken", "new");
                read = onVoter.getAsync("overtaken");
                assertThat(onVoter.getStale("overtaken")).isEmpty();
            } finally {
                voter.disk().repair();
            }
            assertThat(TextClient.value(read.get())).isEqualTo("new");
        }
    }

    @Test
    void lease_is_granted_renewed_and_locked_with_through_the_replica() {
        LeaseTimeToLiveResponse lease = new AdminClient(replica).call(channel -> {
            var leases = LeaseGrpc.newBlockingStub(channel);
            long id = leases.leaseGrant(
                            LeaseGrantRequest.newBuilder().setTTL(600).build())
                    .getID();
            var renewals = ClientCalls.blockingServerStreamingCall(
                    channel,
                    LeaseGrpc.getLeaseKeepAliveMethod(),
                    CallOptions.DEFAULT,
                    LeaseKeepAliveRequest.newBuilder().setID(id).build());
            assertThat(renewals.next().getTTL()).isEqualTo(600);
            var _ = LockGrpc.newBlockingStub(channel)
                    .lock(LockRequest.newBuilder()
                            .setName(ByteString.copyFromUtf8("lock"))
                            .setLease(id)
                            .build());
            return leases.leaseTimeToLive(
                    LeaseTimeToLiveRequest.newBuilder().setID(id).setKeys(true).build());
        });
        assertThat(lease.getKeysList())
                .singleElement()
                .matches(key -> key.toStringUtf8().startsWith("lock/"));
    }

    @Test
    void token_is_valid_on_the_member_that_did_not_issue_it() {
        var _ = new AdminClient(replica).call(channel -> {
            var auth = AuthGrpc.newBlockingStub(channel);
            var _ = auth.userAdd(AuthUserAddRequest.newBuilder()
                    .setName("root")
                    .setPassword("secret")
                    .build());
            var _ = auth.userGrantRole(AuthUserGrantRoleRequest.newBuilder()
                    .setUser("root")
                    .setRole("root")
                    .build());
            return auth.authEnable(AuthEnableRequest.getDefaultInstance());
        });
        try {
            assertThat(withTokenOf(voter, replica, auth -> auth.userList(AuthUserListRequest.getDefaultInstance()))
                            .getUsersList())
                    .containsExactly("root");
            assertThatThrownBy(() -> new AdminClient(replica).addReplica("http://127.0.0.1:1"))
                    .hasMessageContaining("user name is empty");
        } finally {
            var _ = withTokenOf(replica, voter, auth -> auth.authDisable(AuthDisableRequest.getDefaultInstance()));
            try (OperatorClient client = new OperatorClient(replica)) {
                var _ = client.http("/readyz"); // a read barrier, so that the replica has disabled authentication too
            }
        }
    }

    private static <T> T withTokenOf(
            LocalMember issuer, LocalMember receiver, Function<AuthGrpc.AuthBlockingStub, T> request) {
        var login = AuthenticateRequest.newBuilder()
                .setName("root")
                .setPassword("secret")
                .build();
        String token = new AdminClient(issuer)
                .call(channel -> AuthGrpc.newBlockingStub(channel).authenticate(login))
                .getToken();
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER), token);
        return new AdminClient(receiver)
                .call(channel -> request.apply(AuthGrpc.newBlockingStub(channel)
                        .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))));
    }

    @Test
    void replica_is_healthy_and_a_learner_to_etcd_clients() {
        try (OperatorClient client = new OperatorClient(replica)) {
            assertThat(client.http("/readyz")).startsWith("200");
            await(() -> client.http("/health").startsWith("200"));
            assertThat(client.grpcHealth()).isEqualTo(HealthCheckResponse.ServingStatus.SERVING);
            assertThat(client.status().getIsLearner()).isTrue();
            assertThat(client.http("/metrics")).contains("\nnightjar_server_is_read_replica 1");
        }
    }

    @Test
    void replica_can_neither_be_promoted_nor_lead() {
        long id = new AdminClient(replica).id();
        assertThatThrownBy(() -> new AdminClient(replica).promote(id))
                .hasMessageContaining("a read replica cannot be promoted");
        assertThatThrownBy(() -> new AdminClient(voter).moveLeader(id)).hasMessageContaining("bad leader transferee");
    }

    @Test
    void concurrent_additions_through_different_members_respect_the_limit() {
        List<CompletableFuture<Long>> additions = new ArrayList<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int i = 1; i <= 6; i++) {
                AdminClient admin = new AdminClient(cluster.member(i % 2));
                String peerUrl = "http://127.0.0.1:" + i;
                additions.add(CompletableFuture.supplyAsync(() -> admin.addReplica(peerUrl), threads));
            }
        }
        Map<Boolean, List<CompletableFuture<Long>>> byFailure =
                additions.stream().collect(Collectors.partitioningBy(CompletableFuture::isCompletedExceptionally));
        byFailure.getOrDefault(false, List.of()).forEach(added -> new AdminClient(replica).remove(added.join()));
        assertThat(byFailure.get(true))
                .hasSize(4)
                .allSatisfy(
                        failed -> assertThat(failed.exceptionNow()).hasMessageContaining("raise --max-read-replicas"));
    }
}
