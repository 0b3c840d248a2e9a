/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.MemberUpdateRequest;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.v1.AddReplicaRequest;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.DescribeClusterRequest;
import dev.nightjar.proto.v1.DescribeClusterResponse;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** Sends administrative requests to one member. Like a script, it opens a connection per request and never retries. */
record AdminClient(LocalMember member) {
    private static final long TIMEOUT_SECONDS = 60;

    long add(String peerUrl, boolean learner) {
        var request = MemberAddRequest.newBuilder().addPeerURLs(peerUrl).setIsLearner(learner);
        return cluster(stub -> stub.memberAdd(request.build())).getMember().getID();
    }

    long addReplica(String peerUrl) {
        var request = AddReplicaRequest.newBuilder().addPeerUrls(peerUrl);
        return call(channel -> AdminGrpc.newBlockingStub(channel)
                        .withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS)
                        .addReplica(request.build()))
                .getMember()
                .getId();
    }

    void moveLeader(long id) {
        var _ = call(channel -> MaintenanceGrpc.newBlockingStub(channel)
                .withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .moveLeader(MoveLeaderRequest.newBuilder().setTargetID(id).build()));
    }

    List<Member> remove(long id) {
        var request = MemberRemoveRequest.newBuilder().setID(id);
        return cluster(stub -> stub.memberRemove(request.build())).getMembersList();
    }

    List<Member> promote(long id) {
        var request = MemberPromoteRequest.newBuilder().setID(id);
        return cluster(stub -> stub.memberPromote(request.build())).getMembersList();
    }

    List<Member> update(long id, String peerUrl) {
        var request = MemberUpdateRequest.newBuilder().setID(id).addPeerURLs(peerUrl);
        return cluster(stub -> stub.memberUpdate(request.build())).getMembersList();
    }

    /** Returns the member list from local state, which may be stale. */
    List<Member> list() {
        return cluster(stub -> stub.memberList(MemberListRequest.getDefaultInstance()))
                .getMembersList();
    }

    long id() {
        return status().getHeader().getMemberId();
    }

    StatusResponse status() {
        return call(channel -> MaintenanceGrpc.newBlockingStub(channel)
                .withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .status(StatusRequest.getDefaultInstance()));
    }

    private <T> T cluster(Function<ClusterGrpc.ClusterBlockingStub, T> request) {
        return call(channel -> request.apply(
                ClusterGrpc.newBlockingStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS)));
    }

    <T> T call(Function<ManagedChannel, T> request) {
        ManagedChannel channel = NettyChannelBuilder.forTarget(member.endpoint().substring("http://".length()))
                .usePlaintext()
                .build();
        try {
            return request.apply(channel);
        } finally {
            channel.shutdownNow();
        }
    }

    DescribeClusterResponse describe() {
        return call(channel -> AdminGrpc.newBlockingStub(channel)
                .withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .describeCluster(DescribeClusterRequest.getDefaultInstance()));
    }
}
