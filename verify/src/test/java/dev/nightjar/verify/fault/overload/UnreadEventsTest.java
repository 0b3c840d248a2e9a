/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.WatchCreateRequest;
import dev.nightjar.api.etcdserverpb.WatchGrpc;
import dev.nightjar.api.etcdserverpb.WatchRequest;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.ServerKind;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.netty.NettyChannelBuilder;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Stalled watchers of large values, one per connection, whose pending events together exceed the server's memory. Does
 * not run against etcd, whose memory use is unbounded here.
 */
@Tag("timing")
class UnreadEventsTest {
    private static final int VALUE_BYTES = 1_000_000;
    private static final int WATCHERS = 800;
    private static final int WINDOW_BYTES = 64 << 10;
    private static final int PUTS = 100;

    @RegisterExtension
    final FreshServer fresh = new FreshServer(ServerKind.NIGHTJAR, "-Xmx256m");

    @Test
    void other_clients_are_served_despite_many_stalled_watchers() {
        for (int i = 0; i < 3; i++) {
            fresh.api().put(ByteString.copyFromUtf8("big"), ByteString.copyFrom(new byte[VALUE_BYTES]));
        }
        List<ManagedChannel> channels = new ArrayList<>();
        try {
            for (int i = 0; i < WATCHERS; i++) {
                ManagedChannel channel = NettyChannelBuilder.forTarget(
                                fresh.server().endpoint())
                        .usePlaintext()
                        .flowControlWindow(WINDOW_BYTES)
                        .build();
                channels.add(channel);
                watchWithoutReading(channel);
            }
            for (int i = 0; i < PUTS; i++) {
                assertThat(fresh.api().put("small", "value " + i)).isPositive();
            }
            assertThat(fresh.server().output().lines()).noneMatch(line -> line.contains("direct buffer memory"));
        } finally {
            channels.forEach(ManagedChannel::shutdownNow);
        }
    }

    private static void watchWithoutReading(ManagedChannel channel) {
        ClientCall<WatchRequest, WatchResponse> call = channel.newCall(WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
        call.start(new ClientCall.Listener<>() {}, new Metadata());
        call.sendMessage(WatchRequest.newBuilder()
                .setCreateRequest(WatchCreateRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("big"))
                        .setStartRevision(1))
                .build());
    }
}
