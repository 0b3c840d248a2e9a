/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.api.etcdserverpb.WatchCancelRequest;
import dev.nightjar.api.etcdserverpb.WatchCreateRequest;
import dev.nightjar.api.etcdserverpb.WatchGrpc;
import dev.nightjar.api.etcdserverpb.WatchRequest;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.watch.model.WatchLimits;
import dev.nightjar.server.budget.ResourceBudget;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.NodeSettings;
import dev.nightjar.server.node.TestNodes;
import dev.nightjar.server.node.datadir.Identity;
import dev.nightjar.server.node.datadir.MemberDisk;
import dev.nightjar.server.rpc.HeaderWriter;
import dev.nightjar.server.rpc.NoAuth;
import dev.nightjar.server.rpc.NoopRequestObserver;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.server.WireServer;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.StreamObserver;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The limit on watchers applies to a connection, across all its streams. */
@Timeout(300)
final class WatcherQuotaTest {
    private static final int MAX_WATCHERS = 2;

    @TempDir
    Path directory;

    private final EventLoops loops = EventLoops.create(1);
    private final List<ManagedChannel> channels = new ArrayList<>();
    private Node node;
    private WireServer port;

    @BeforeEach
    void open() throws Exception {
        WatchLimits.Stream stream = WatchLimits.Stream.DEFAULT;
        WatchLimits limits = new WatchLimits(
                WatchLimits.DEFAULT.historyBytes(),
                WatchLimits.Dispatch.DEFAULT,
                WatchLimits.CatchUp.DEFAULT,
                WatchLimits.Revision.DEFAULT,
                new WatchLimits.Stream(
                        stream.watchersPerStream(),
                        MAX_WATCHERS,
                        stream.responseBytes(),
                        stream.fragmentBytes(),
                        stream.compactedIds(),
                        stream.queuedResponses()),
                WatchLimits.DEFAULT.progressInterval(),
                WatchLimits.DEFAULT.maxThrottleDelay());
        MemberId self = new MemberId(5);
        node = Node.start(
                new NodeSettings(
                        directory.resolve("data"),
                        null,
                        new Identity(3, self),
                        Member.getDefaultInstance(),
                        List.of(self),
                        new ConsensusConfig.Timing(Duration.ofMillis(1000), Duration.ofMillis(100)),
                        1 << 30,
                        false,
                        10_000,
                        limits,
                        false,
                        TestNodes.DEFAULT_COMPACTION,
                        new NodeSettings.ReadReplicas(false, 0),
                        ResourceBudget.of(0)),
                loops.all(),
                TestNodes.noNetwork(),
                MemberDisk.REAL,
                TestNodes.NO_OBSERVERS);
        HeaderWriter headers = new HeaderWriter(3, 5, node::term);
        WatchServer watches = new WatchServer(node.watchShards(), headers, new NoopRequestObserver());
        port = WireServer.builder(loops)
                .listen(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .addMethod(
                        WatchGrpc.getWatchMethod().getFullMethodName(),
                        (call, metadata) -> watches.watch(call, NoAuth.INSTANCE))
                .start();
    }

    @AfterEach
    void close() {
        channels.forEach(ManagedChannel::shutdownNow);
        port.shutdown(Duration.ZERO).join();
        node.close();
        loops.close();
    }

    private ManagedChannel connect() {
        ManagedChannel channel = NettyChannelBuilder.forAddress(port.addresses().getFirst())
                .usePlaintext()
                .build();
        channels.add(channel);
        return channel;
    }

    /** A watch stream that waits for the response to each request. */
    private static final class Stream implements StreamObserver<WatchResponse> {
        private final BlockingQueue<WatchResponse> responses = new LinkedBlockingQueue<>();
        private final StreamObserver<WatchRequest> requests;

        Stream(ManagedChannel channel) {
            requests = WatchGrpc.newStub(channel).watch(this);
        }

        WatchResponse create() throws InterruptedException {
            requests.onNext(WatchRequest.newBuilder()
                    .setCreateRequest(WatchCreateRequest.newBuilder().setKey(ByteString.copyFromUtf8("k")))
                    .build());
            return responses.take();
        }

        void cancel(long watchId) throws InterruptedException {
            requests.onNext(WatchRequest.newBuilder()
                    .setCancelRequest(WatchCancelRequest.newBuilder().setWatchId(watchId))
                    .build());
            assertThat(responses.take().getCanceled()).isTrue();
        }

        @Override
        public void onNext(WatchResponse response) {
            responses.add(response);
        }

        @Override
        public void onError(Throwable error) {
            // the channel is closed at the end of the test
        }

        @Override
        public void onCompleted() {
            // the server never completes a watch stream
        }
    }

    @Test
    void streams_of_one_connection_share_the_quota_and_those_of_another_do_not() throws Exception {
        ManagedChannel channel = connect();
        Stream first = new Stream(channel);
        Stream second = new Stream(channel);
        assertThat(first.create().getCanceled()).isFalse();
        assertThat(second.create().getCanceled()).isFalse();
        assertThat(second.create().getCanceled()).as("one more than the limit").isTrue();
        assertThat(new Stream(connect()).create().getCanceled()).isFalse();
        first.cancel(0);
        assertThat(second.create().getCanceled()).as("quota was released").isFalse();
    }
}
