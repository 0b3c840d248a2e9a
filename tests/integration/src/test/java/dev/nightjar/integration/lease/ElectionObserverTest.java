/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.lease;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.v3electionpb.CampaignRequest;
import dev.nightjar.proto.v3electionpb.ElectionGrpc;
import dev.nightjar.proto.v3electionpb.LeaderKey;
import dev.nightjar.proto.v3electionpb.LeaderRequest;
import dev.nightjar.proto.v3electionpb.LeaderResponse;
import dev.nightjar.proto.v3electionpb.ProclaimRequest;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import java.nio.ByteBuffer;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Election observers, on a server whose heap is too small to buffer the backlog of a slow one. */
@OnEveryServer
class ElectionObserverTest {
    private static final ByteString NAME = ByteString.copyFromUtf8("n");
    private static final int PROCLAMATIONS = 130;

    /** Together, the proclaimed values exceed the heap. */
    private static final int VALUE_BYTES = 1 << 20;

    @RegisterExtension
    final FreshServer fresh;

    private final BlockingQueue<Integer> received = new LinkedBlockingQueue<>();

    ElectionObserverTest(ServerKind kind) {
        fresh = new FreshServer(kind, "-Xmx96m");
    }

    private ClientCall<LeaderRequest, LeaderResponse> observe() {
        ClientCall<LeaderRequest, LeaderResponse> call =
                fresh.api().channel().newCall(ElectionGrpc.getObserveMethod(), CallOptions.DEFAULT);
        call.start(
                new ClientCall.Listener<>() {
                    @Override
                    public void onMessage(LeaderResponse message) {
                        received.add(message.getKv()
                                .getValue()
                                .asReadOnlyByteBuffer()
                                .getInt());
                    }
                },
                new Metadata());
        call.sendMessage(LeaderRequest.newBuilder().setName(NAME).build());
        call.halfClose();
        return call;
    }

    /** Returns a large value that starts with the given number. */
    private static ByteString value(int number) {
        byte[] bytes = new byte[VALUE_BYTES];
        ByteBuffer.wrap(bytes).putInt(number);
        return ByteString.copyFrom(bytes);
    }

    @Test
    void leader_elected_before_the_last_compaction_is_reported_once() throws Exception {
        LeaderKey leader = fresh.api()
                .election()
                .campaign(CampaignRequest.newBuilder()
                        .setName(NAME)
                        .setValue(value(0))
                        .build())
                .getLeader();
        fresh.api().put("other", "1");
        fresh.api().compact(fresh.api().put("other", "2"));
        ClientCall<LeaderRequest, LeaderResponse> observer = observe();
        observer.request(2);
        assertThat(received.poll(60, TimeUnit.SECONDS)).isZero();
        var _ = fresh.api()
                .election()
                .proclaim(ProclaimRequest.newBuilder()
                        .setLeader(leader)
                        .setValue(value(1))
                        .build());
        assertThat(received.poll(60, TimeUnit.SECONDS)).isOne();
        observer.cancel("test finished", null);
    }

    @Test
    void slow_observer_receives_every_value_without_exhausting_the_heap() throws Exception {
        LeaderKey leader = fresh.api()
                .election()
                .campaign(CampaignRequest.newBuilder()
                        .setName(NAME)
                        .setValue(value(0))
                        .build())
                .getLeader();
        ClientCall<LeaderRequest, LeaderResponse> observer = observe();
        observer.request(1);
        assertThat(received.poll(60, TimeUnit.SECONDS)).isZero();
        for (int i = 1; i <= PROCLAMATIONS; i++) {
            var _ = fresh.api()
                    .election()
                    .proclaim(ProclaimRequest.newBuilder()
                            .setLeader(leader)
                            .setValue(value(i))
                            .build());
        }
        assertThat(received).isEmpty();
        observer.request(PROCLAMATIONS);
        for (int i = 1; i <= PROCLAMATIONS; i++) {
            assertThat(received.poll(60, TimeUnit.SECONDS)).isEqualTo(i);
        }
        observer.cancel("test finished", null);
    }
}
