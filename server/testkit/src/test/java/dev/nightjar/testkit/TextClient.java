/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.MemberUpdateRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** A client of one member, with string keys and values. Thread-safe. */
final class TextClient implements AutoCloseable {
    private static final long TIMEOUT_SECONDS = 60;

    private final ManagedChannel channel;

    TextClient(LocalMember member) {
        channel = NettyChannelBuilder.forTarget(member.endpoint().substring("http://".length()))
                .usePlaintext()
                .build();
    }

    private KVGrpc.KVBlockingStub kv() {
        return KVGrpc.newBlockingStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    void put(String key, String value) {
        var _ = kv().put(PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setValue(ByteString.copyFromUtf8(value))
                .build());
    }

    /** Adds a learner. */
    void add(String peerUrl) {
        var _ = cluster()
                .memberAdd(MemberAddRequest.newBuilder()
                        .addPeerURLs(peerUrl)
                        .setIsLearner(true)
                        .build());
    }

    private ClusterGrpc.ClusterBlockingStub cluster() {
        return ClusterGrpc.newBlockingStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    private long idOf(LocalMember member) {
        return cluster().memberList(MemberListRequest.getDefaultInstance()).getMembersList().stream()
                .filter(listed -> listed.getPeerURLsList().contains(member.peerUrl()))
                .findFirst()
                .orElseThrow()
                .getID();
    }

    /** Returns the member names. The name of a member that has never started is empty. */
    List<String> names() {
        return cluster().memberList(MemberListRequest.getDefaultInstance()).getMembersList().stream()
                .map(Member::getName)
                .toList();
    }

    void remove(LocalMember member) {
        var _ = cluster()
                .memberRemove(
                        MemberRemoveRequest.newBuilder().setID(idOf(member)).build());
    }

    /** Changes the peer URL of a member. */
    void update(LocalMember member, String peerUrl) {
        var _ = cluster()
                .memberUpdate(MemberUpdateRequest.newBuilder()
                        .setID(idOf(member))
                        .addPeerURLs(peerUrl)
                        .build());
    }

    private static RangeRequest read(String key, boolean stale) {
        return RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setSerializable(stale)
                .build();
    }

    static String value(RangeResponse response) {
        return response.getKvsCount() == 0 ? "" : response.getKvs(0).getValue().toStringUtf8();
    }

    /** Returns the value from a linearizable read, or an empty string if the key does not exist. */
    String get(String key) {
        return value(kv().range(read(key, false)));
    }

    /** Like {@link #get}, with a serializable read. */
    String getStale(String key) {
        return value(kv().range(read(key, true)));
    }

    /** Starts a linearizable read. */
    ListenableFuture<RangeResponse> getAsync(String key) {
        return KVGrpc.newFutureStub(channel)
                .withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .range(read(key, false));
    }

    @Override
    public void close() {
        channel.shutdownNow();
    }
}
