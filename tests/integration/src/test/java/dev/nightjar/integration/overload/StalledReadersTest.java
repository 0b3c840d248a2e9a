/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.v1.KeyRange;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import dev.nightjar.proto.v3electionpb.ElectionGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.netty.handler.codec.http2.Http2Headers;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** When unread responses fill the memory, those who hold it give way, and nobody else is harmed. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("overload")
class StalledReadersTest {
    private static final Duration MAX_CPU_TIME = Duration.ofSeconds(10);
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final String WATCHERS = "etcd_debugging_mvcc_watcher_total";
    private static final ByteString KEY = ByteString.copyFromUtf8("key");

    private final AttackedServer server;
    private final PoolMetrics pool;

    StalledReadersTest(@TempDir Path directory) {
        server = new AttackedServer(directory);
        pool = new PoolMetrics(server.process);
    }

    @AfterEach
    void assertMemoryIsReleased() {
        server.assertMemorySufficed();
        Await.until("responses are released", TIMEOUT, () -> pool.used("off_heap", "responses") == 0);
        Await.until("requests are released", TIMEOUT, () -> pool.requestBytes() < 1 << 20);
        var _ = server.root.delete(KEY.toStringUtf8());
    }

    @AfterAll
    void stop() {
        server.close();
    }

    @Test
    void bystander_is_served_beside_unread_server_sent_events() throws IOException {
        MethodDescriptor<?, ?> method = SubscriptionGrpc.getSubscribeMethod();
        try (Attacker attacker = server.newAttacker()) {
            attacker.run(600, Transport.HTTP1.script(server.request(method), 1));
            server.assertWithstandsAttack(MAX_CPU_TIME);
            var _ = server.root.fill(100, i -> ApiClient.putRequest(AttackedServer.PREFIX + i, AttackedServer.VALUE));
            server.assertWithstandsAttack(MAX_CPU_TIME);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void bystander_is_served_beside_streams_that_stall_at_a_large_event(boolean subscribe) throws IOException {
        Transport.Request request = subscribe
                ? server.request(
                        SubscriptionGrpc.getSubscribeMethod(), subscription(KEY).build())
                : server.request(WatchGrpc.getWatchMethod(), watch(KEY, 0));
        try (Attacker attacker = server.newAttacker()) {
            attacker.run(subscribe ? 100 : 200, Transport.GRPC.script(request, 1));
            var _ = attacker.read(64 << 10);
            server.assertWithstandsAttack(MAX_CPU_TIME);
            server.root.put(KEY, ByteString.copyFrom(new byte[900_000]));
            server.assertWithstandsAttack(MAX_CPU_TIME);
        }
    }

    @Test
    void bystander_is_served_while_all_limits_are_reached() throws IOException {
        try (Attacker attacker = server.newAttacker()) {
            // Responses, and the history that lagging watchers retain.
            for (MethodDescriptor<?, ?> method : List.of(
                    KVGrpc.getRangeMethod(),
                    KVGrpc.getTxnMethod(),
                    WatchGrpc.getWatchMethod(),
                    SubscriptionGrpc.getSubscribeMethod(),
                    LeaseGrpc.getLeaseTimeToLiveMethod())) {
                attacker.run(50, Transport.GRPC.script(server.request(method), 4));
                attacker.run(50, Transport.HTTP2.script(server.request(method), 4));
            }
            for (int txn = 0; txn < 30; txn++) {
                var _ = server.root.fill(
                        100, i -> ApiClient.putRequest(AttackedServer.PREFIX + i, AttackedServer.VALUE));
            }
            // Watchers; the smaller keys fill what the larger ones leave.
            for (int keyBytes : new int[] {1_400_000, 50_000, 1000}) {
                WatchRequest watch = watch(ByteString.copyFromUtf8("k".repeat(keyBytes)), 0);
                Attacker.Script script = Transport.GRPC.script(server.request(WatchGrpc.getWatchMethod(), watch), 1);
                for (int i = 0; i < 50; i++) {
                    attacker.run(1, script);
                }
            }
            // Unfinished requests and open calls, with and without credentials.
            for (String token : List.of(server.readerToken, "")) {
                String unfinished = "POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: 4000000\r\n"
                        + (token.isEmpty() ? "" : "Authorization: " + token + "\r\n") + "\r\n{\"a\":\""
                        + "A".repeat(500_000);
                attacker.run(150, connection -> connection.sendText(unfinished));
                attacker.run(20, connection -> {
                    connection.startReading().http2();
                    Http2Headers headers = Attacker.grpc("/etcdserverpb.Watch/Watch");
                    for (int i = 0; i < 1000; i++) {
                        connection.headers(token.isEmpty() ? headers : headers.set("token", token), 0);
                    }
                });
            }
            attacker.run(600, _ -> {});
            server.assertWithstandsAttack(MAX_CPU_TIME);
            assertThat(pool.rejectionsAndEvictions()).isPositive();
        }
    }

    @Test
    void login_overtakes_ranges_that_sort_by_value() throws IOException {
        ByteString prefix = ByteString.copyFromUtf8(AttackedServer.PREFIX);
        RangeRequest sort = RangeRequest.newBuilder()
                .setKey(prefix)
                .setRangeEnd(ApiClient.prefixEnd(prefix))
                .setKeysOnly(true)
                .setSortTarget(RangeRequest.SortTarget.VALUE)
                .build();
        String responses =
                "grpc_server_msg_sent_total{grpc_method=\"Range\",grpc_service=\"etcdserverpb.KV\",grpc_type=\"unary\"}";
        server.assertBystanderIsServed();
        double before = metric(responses);
        try (Attacker attacker = server.newAttacker()) {
            attacker.run(100, Transport.GRPC_LARGE_WINDOW.script(server.request(KVGrpc.getRangeMethod(), sort), 1));
            Await.until("the first sort is done", TIMEOUT, () -> metric(responses) > before);
            var _ = Accounts.token(server.root, Accounts.ROOT);
            assertThat(metric(responses) - before).isLessThan(90);
            Await.until("all sorts are done", TIMEOUT, () -> metric(responses) == before + 100);
        }
    }

    /** The responses add up to twice the memory for them. */
    @Test
    void slow_readers_all_finish() throws IOException {
        ByteString key = AttackedServer.LARGE_KEY;
        double evictions = pool.evictions("responses");
        RangeRequest range = RangeRequest.newBuilder().setKey(key).build();
        try (Attacker grpc = server.newAttacker();
                Attacker json = server.newAttacker()) {
            for (Transport.Request request : List.of(
                    server.request(KVGrpc.getRangeMethod(), range),
                    server.request(WatchGrpc.getWatchMethod(), watch(key, 1)),
                    server.request(ElectionGrpc.getObserveMethod()),
                    server.request(ElectionGrpc.getLeaderMethod()),
                    server.request(AuthGrpc.getRoleGetMethod()),
                    server.request(SubscriptionGrpc.getSubscribeMethod()))) {
                grpc.run(10, Transport.GRPC.script(request, 1));
                json.run(5, Transport.HTTP1.script(request, 1));
                json.run(5, Transport.HTTP2.script(request, 1));
            }
            Await.until(
                    "every reader has its data",
                    TIMEOUT,
                    () -> Math.min(grpc.read(16 << 10), json.read(16 << 10) / 4 * 3)
                            > AttackedServer.LARGE_VALUE_BYTES);
            assertThat(pool.evictions("responses")).isEqualTo(evictions);
        }
    }

    @Test
    void evicted_watcher_and_subscriber_resume_without_losing_an_event() throws IOException {
        ManagedChannel connection = NettyChannelBuilder.forTarget(server.process.endpoint())
                .usePlaintext()
                .flowControlWindow(64 << 10)
                .build();
        Metadata token = new Metadata();
        token.put(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER), server.readerToken);
        Channel channel = ClientInterceptors.intercept(connection, MetadataUtils.newAttachHeadersInterceptor(token));
        try {
            Iterator<WatchResponse> watch = open(channel, WatchGrpc.getWatchMethod(), watch(KEY, 0));
            long start = watch.next().getHeader().getRevision();
            Iterator<SubscribeResponse> subscription = open(
                    channel,
                    SubscriptionGrpc.getSubscribeMethod(),
                    subscription(KEY).build());
            List<SubscribeResponse> responses = new ArrayList<>();
            do {
                responses.add(subscription.next());
            } while (!responses.getLast().hasSynced());
            List<Long> written = Stream.generate(() -> server.root.put(KEY, ByteString.copyFrom(new byte[900_000])))
                    .limit(10)
                    .toList();
            Await.until("both streams are watching", TIMEOUT, () -> metric(WATCHERS) == 2);
            evictStalledReaders();

            List<Long> watched = new ArrayList<>();
            Consumer<WatchResponse> onWatch = response -> response.getEventsList()
                    .forEach(event -> watched.add(event.getKv().getModRevision()));
            assertThatThrownBy(() -> watch.forEachRemaining(onWatch)).hasMessageStartingWith("UNAVAILABLE");
            var resumedWatch = open(
                    channel,
                    WatchGrpc.getWatchMethod(),
                    watch(KEY, (watched.isEmpty() ? start : watched.getLast()) + 1));
            while (!watched.contains(written.getLast())) {
                onWatch.accept(resumedWatch.next());
            }
            assertThat(watched).isEqualTo(written);

            assertThatThrownBy(() -> subscription.forEachRemaining(responses::add))
                    .hasMessageStartingWith("UNAVAILABLE");
            var resumed = open(
                    channel,
                    SubscriptionGrpc.getSubscribeMethod(),
                    subscription(KEY)
                            .setResumeToken(responses.getLast().getResumeToken())
                            .build());
            while (responses.getLast().getResumeRevision() < written.getLast()) {
                responses.add(resumed.next());
            }
            assertThat(responses.stream()
                            .flatMap(response -> response.getChanges().getEventsList().stream())
                            .map(event -> event.getKv().getModRevision()))
                    .isEqualTo(written);
        } finally {
            connection.shutdownNow();
        }
    }

    /** Fills the memory with small responses, so that the readers that stalled before are the largest holders. */
    private void evictStalledReaders() throws IOException {
        double evictions = pool.evictions("responses");
        RangeRequest get =
                RangeRequest.newBuilder().setKey(AttackedServer.BYSTANDER_KEY).build();
        try (Attacker attacker = server.newAttacker()) {
            attacker.run(40, Transport.GRPC.script(server.request(KVGrpc.getRangeMethod(), get), 50));
            Await.until("both streams are evicted", TIMEOUT, () -> metric(WATCHERS) == 0);
            assertThat(pool.evictions("responses")).isGreaterThanOrEqualTo(evictions + 2);
            assertThat(server.process.output().await("\"use\":\"responses\"", TIMEOUT))
                    .contains(AttackedServer.READER, "127.0.0.1");
        }
    }

    private double metric(String name) {
        return ServerHttp.metric(server.process, name);
    }

    private static <Q, R> Iterator<R> open(Channel channel, MethodDescriptor<Q, R> method, Q request) {
        return ClientCalls.blockingServerStreamingCall(
                channel, method, CallOptions.DEFAULT.withDeadlineAfter(TIMEOUT), request);
    }

    private static WatchRequest watch(ByteString key, long startRevision) {
        return WatchRequest.newBuilder()
                .setCreateRequest(WatchCreateRequest.newBuilder().setKey(key).setStartRevision(startRevision))
                .build();
    }

    private static SubscribeRequest.Builder subscription(ByteString key) {
        return SubscribeRequest.newBuilder().addRanges(KeyRange.newBuilder().setKey(key));
    }
}
