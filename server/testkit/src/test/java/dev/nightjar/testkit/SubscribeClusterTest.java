/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import dev.nightjar.server.StartupException;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Subscriptions on a follower of a three-member cluster.  */
@Timeout(300)
@Tag("full")
final class SubscribeClusterTest {
    private LocalCluster cluster;
    private LocalMember follower;
    private ManagedChannel channel;

    @BeforeEach
    void start() throws StartupException {
        cluster = LocalCluster.start(
                ClusterSettings.of(3).with("snapshot-count", "10").with("snapshot-catchup-entries", "1"));
        follower = cluster.member((cluster.leader() + 1) % 3);
        channel = connect(follower);
    }

    private static ManagedChannel connect(LocalMember member) {
        return NettyChannelBuilder.forTarget(member.endpoint().substring("http://".length()))
                .usePlaintext()
                .build();
    }

    @AfterEach
    void stop() {
        channel.shutdownNow();
        cluster.close();
    }

    @Test
    void a_lagging_member_resumes_a_revision_that_it_has_yet_to_apply() {
        String before = currentToken(follower);
        cluster.firewall().isolate(follower.index());
        try (TextClient leader = new TextClient(cluster.member(cluster.leader(follower.index())))) {
            leader.put("key", "1");
        }
        Iterator<SubscribeResponse> ahead =
                subscribe(channel, currentToken(cluster.member(cluster.leader(follower.index()))));
        Iterator<SubscribeResponse> fresh = subscribe(channel, "");
        // Needs no quorum, and shows that the member has received the earlier requests.
        Iterator<SubscribeResponse> behind = subscribe(channel, before);
        assertThat(behind.next().getResumeRevision()).isEqualTo(1);

        cluster.firewall().heal();

        SubscribeResponse first = ahead.next();
        assertThat(first.hasBookmark()).isTrue();
        assertThat(first.getResumeRevision()).isEqualTo(2);
        assertThat(fresh.next().hasReset()).isTrue();
        assertThat(fresh.next().getSnapshot().getKvsCount()).isOne();
        assertThat(behind.next().getChanges().getEventsCount()).isOne();

        follower.stop();
        assertThat(endOf(behind).getCode()).isEqualTo(Status.Code.UNAVAILABLE);
    }

    @Test
    void a_partition_ends_streams_that_require_a_leader_and_the_others_catch_up() {
        Iterator<SubscribeResponse> plain = subscribe(channel, "");
        plain.next();
        assertThat(plain.next().hasSynced()).isTrue();
        Metadata hasLeader = new Metadata();
        hasLeader.put(Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER), "true");
        Iterator<SubscribeResponse> bound = subscribe(
                ClientInterceptors.intercept(channel, MetadataUtils.newAttachHeadersInterceptor(hasLeader)),
                currentToken(follower));
        bound.next();

        cluster.firewall().isolate(follower.index());
        assertThat(endOf(bound).getDescription()).isEqualTo("etcdserver: no leader");
        try (OperatorClient leader = new OperatorClient(cluster.member(cluster.leader(follower.index())))) {
            leader.put("key", 1);
            leader.deleteAndCompact("key");
            for (int i = 0; i < 200; i++) {
                leader.put("other", 1);
            }
            leader.put("key", 7);
        }
        cluster.firewall().heal();

        // The member normally installs a Raft snapshot and resets, but it replays the log if that is not truncated yet.
        List<KeyValue> received = new ArrayList<>();
        while (received.isEmpty() || received.getLast().getValue().size() != 7) {
            SubscribeResponse response = plain.next();
            received.addAll(response.getSnapshot().getKvsList());
            response.getChanges().getEventsList().forEach(event -> received.add(event.getKv()));
        }
        assertThat(received.size()).as("the final state, or all three changes").isIn(1, 3);
    }

    private static Iterator<SubscribeResponse> subscribe(Channel channel, String token) {
        SubscribeRequest.Builder request =
                SubscribeRequest.newBuilder().setResumeToken(token).setBookmarkIntervalMs(3_600_000);
        request.addRangesBuilder().setKey(ByteString.copyFromUtf8("key"));
        return SubscriptionGrpc.newBlockingStub(channel).subscribe(request.build());
    }

    private static String currentToken(LocalMember member) {
        ManagedChannel channel = connect(member);
        try {
            return Stream.generate(subscribe(channel, "")::next)
                    .filter(SubscribeResponse::hasSynced)
                    .findFirst()
                    .orElseThrow()
                    .getResumeToken();
        } finally {
            channel.shutdownNow();
        }
    }

    private static Status endOf(Iterator<SubscribeResponse> stream) {
        return Status.fromThrowable(catchThrowable(() -> stream.forEachRemaining(_ -> {})));
    }
}
