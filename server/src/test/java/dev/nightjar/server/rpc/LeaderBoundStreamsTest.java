/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.RawCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.channel.DefaultEventLoop;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http2.EmptyHttp2Headers;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class LeaderBoundStreamsTest {
    private final EventLoop loop = new DefaultEventLoop();
    private final List<Status> told = new ArrayList<>();
    private final RawCall.Listener handler = new RawCall.Listener() {
        @Override
        public void onMessage(ByteBuf message) {}

        @Override
        public void onHalfClose() {}

        @Override
        public void onCancel(Status status) {
            told.add(status);
        }
    };

    private boolean leaderKnown = true;
    private final LeaderBoundStreams streams = new LeaderBoundStreams(_ -> leaderKnown);

    @AfterEach
    void stop() {
        var _ = loop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }

    private void look(int times) {
        for (int i = 0; i < times; i++) {
            streams.look();
        }
        loop.submit(() -> {}).syncUninterruptibly();
    }

    @Test
    void a_stream_ends_when_there_has_been_no_leader_for_three_looks() {
        FakeCall call = new FakeCall(loop);
        var _ = streams.start("method", call, EmptyHttp2Headers.INSTANCE, (_, _) -> handler);
        look(3);
        leaderKnown = false;
        look(2);
        leaderKnown = true;
        look(1);
        leaderKnown = false;
        look(2);
        assertThat(call.ended).isNull();
        look(1);
        assertThat(call.status().getDescription()).isEqualTo("etcdserver: no leader");
        assertThat(told).hasSize(1);
    }

    @Test
    void one_that_has_ended_is_left_alone() {
        FakeCall finished = new FakeCall(loop);
        var _ = streams.start("method", finished, EmptyHttp2Headers.INSTANCE, (call, _) -> {
            call.finish(Status.OK, new Metadata());
            return handler;
        });
        FakeCall left = new FakeCall(loop);
        streams.start("method", left, EmptyHttp2Headers.INSTANCE, (_, _) -> handler)
                .onCancel(Status.CANCELLED);
        leaderKnown = false;
        look(3);
        assertThat(finished.status()).isEqualTo(Status.OK);
        assertThat(left.ended).isNull();
        assertThat(told).containsExactly(Status.CANCELLED);
    }
}
