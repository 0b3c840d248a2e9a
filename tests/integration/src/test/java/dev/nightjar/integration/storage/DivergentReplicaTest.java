/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.v1.AddReplicaRequest;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.net.URI;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A read replica has a different value than the voter at the same revision, with valid checksums. */
@Timeout(120)
@Tag("faults")
class DivergentReplicaTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @Test
    void divergent_replica_stops_without_raising_an_alarm() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(ClusterSettings.of(1).with("corrupt-check-time", "100ms"))) {
            ManagedChannel voter = NettyChannelBuilder.forTarget(
                            URI.create(cluster.member(0).endpoint()).getAuthority())
                    .usePlaintext()
                    .build();
            try {
                KVGrpc.KVBlockingStub kv = KVGrpc.newBlockingStub(voter);
                var _ = kv.put(put("the right value"));
                var ports = ClusterSettings.MemberPorts.free();
                var _ = AdminGrpc.newBlockingStub(voter)
                        .addReplica(AddReplicaRequest.newBuilder()
                                .addPeerUrls(ports.peerUrl())
                                .build());
                LocalMember replica = cluster.join(ports, Map.of("read-replica", "true"));
                replica.stop();
                StoreCorruptor.replace(replica.dataDirectory(), "the right value", "the wrong value");

                // The check may stop the replica before or after it is ready.
                Throwable failure = catchThrowable(replica::start);
                if (failure != null) {
                    assertThat(failure).hasMessageContaining("differs from that of the voters");
                }
                Await.until("the replica stops", TIMEOUT, () -> !replica.isRunning());

                assertThat(MaintenanceGrpc.newBlockingStub(voter)
                                .alarm(AlarmRequest.getDefaultInstance())
                                .getAlarmsList())
                        .isEmpty();
                assertThat(kv.put(put("another")).getHeader().getRevision()).isEqualTo(3);
            } finally {
                voter.shutdownNow();
            }
        }
    }

    private static PutRequest put(String value) {
        return PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("key"))
                .setValue(ByteString.copyFromUtf8(value))
                .build();
    }
}
