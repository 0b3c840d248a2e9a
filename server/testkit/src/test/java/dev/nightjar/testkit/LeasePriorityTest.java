/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Tag("full")
@Timeout(120)
class LeasePriorityTest {
    private final List<ManagedChannel> channels = new ArrayList<>();
    private LocalCluster cluster;
    private int leader;

    @BeforeEach
    void start() throws Exception {
        // Also lengthens the request timeout, which the queued puts must not reach.
        cluster = LocalCluster.start(ClusterSettings.of(3).with("election-timeout", "10000"));
        leader = cluster.leader();
    }

    @AfterEach
    void stop() {
        channels.forEach(ManagedChannel::shutdownNow);
        cluster.close();
    }

    private ManagedChannel connect(int member) throws Exception {
        String target = cluster.member(member).endpoint().substring("http://".length());
        ManagedChannel channel =
                NettyChannelBuilder.forTarget(target).usePlaintext().build();
        channels.add(channel);
        var _ = put(channel, ByteString.EMPTY).get();
        return channel;
    }

    private static ListenableFuture<PutResponse> put(ManagedChannel channel, ByteString value) {
        return KVGrpc.newFutureStub(channel)
                .withDeadlineAfter(60, TimeUnit.SECONDS)
                .put(PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("key"))
                        .setValue(value)
                        .build());
    }

    @Test
    void lease_command_overtakes_a_burst_of_puts() throws Exception {
        ManagedChannel channel = connect(leader);
        RangeRequest read = RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("key"))
                .setSerializable(true)
                .build();
        Runnable awaitArrival = () -> KVGrpc.newBlockingStub(channel).range(read);
        // Nothing commits, so the congestion window stays at 1 MiB and the other puts queue up.
        cluster.member((leader + 1) % 3).disk().freeze();
        cluster.member((leader + 2) % 3).disk().freeze();
        List<Future<PutResponse>> puts = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            puts.add(put(channel, ByteString.copyFrom(new byte[40_000])));
            awaitArrival.run();
        }

        var grant = LeaseGrpc.newFutureStub(channel)
                .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(60).build());
        awaitArrival.run();
        cluster.members().forEach(member -> member.disk().repair());

        assertThat(grant.get().getHeader().getRevision())
                .isLessThan(puts.get(40).get().getHeader().getRevision());
    }
}
