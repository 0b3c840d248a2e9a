/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmResponse;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.replication.testing.ServerThreads;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.StreamObserver;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(300)
final class NightjarServerTest {
    @TempDir
    Path directory;

    private final List<ManagedChannel> channels = new ArrayList<>();

    @AfterEach
    void closeClients() {
        channels.forEach(ManagedChannel::shutdownNow);
    }

    private ServerConfig config(String address) throws Exception {
        return config(address, "127.0.0.1:0");
    }

    private ServerConfig config(String address, String peerAddress) throws Exception {
        return ServerConfig.of(flags(address, peerAddress));
    }

    private Map<String, String> flags(String address, String peerAddress) {
        return Map.of(
                "listen-peer-urls",
                "http://" + peerAddress,
                "data-dir",
                directory.resolve("data").toString(),
                "listen-client-urls",
                "http://" + address,
                "advertise-client-urls",
                "http://" + address);
    }

    private NightjarServer start() throws Exception {
        return NightjarServer.start(config("127.0.0.1:0"));
    }

    private ManagedChannel connect(NightjarServer server) {
        ManagedChannel channel = NettyChannelBuilder.forAddress(
                        server.clientAddresses().getFirst())
                .usePlaintext()
                .build();
        channels.add(channel);
        return channel;
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }

    private static ResponseHeader put(ManagedChannel channel, String key, String value) {
        return KVGrpc.newBlockingStub(channel)
                .put(PutRequest.newBuilder()
                        .setKey(bytes(key))
                        .setValue(bytes(value))
                        .build())
                .getHeader();
    }

    private static RangeResponse get(ManagedChannel channel, String key) {
        return KVGrpc.newBlockingStub(channel)
                .range(RangeRequest.newBuilder().setKey(bytes(key)).build());
    }

    /** Collects the responses and the final status of a watch stream. */
    private static final class WatchRecorder implements StreamObserver<WatchResponse> {
        final BlockingQueue<WatchResponse> responses = new LinkedBlockingQueue<>();
        final CompletableFuture<Status> ended = new CompletableFuture<>();

        @Override
        public void onNext(WatchResponse response) {
            responses.add(response);
        }

        @Override
        public void onError(Throwable error) {
            ended.complete(Status.fromThrowable(error));
        }

        @Override
        public void onCompleted() {
            ended.complete(Status.OK);
        }
    }

    private static WatchRecorder watch(ManagedChannel channel, String key) throws InterruptedException {
        WatchRecorder recorder = new WatchRecorder();
        WatchGrpc.newStub(channel)
                .watch(recorder)
                .onNext(WatchRequest.newBuilder()
                        .setCreateRequest(WatchCreateRequest.newBuilder()
                                .setKey(bytes(key))
                                .setPrevKv(true))
                        .build());
        assertThat(recorder.responses.take().getCreated()).isTrue();
        return recorder;
    }

    @Test
    void put_is_visible_to_range_and_watch() throws Exception {
        try (NightjarServer server = start()) {
            ManagedChannel channel = connect(server);
            WatchRecorder recorder = watch(channel, "k");
            assertThat(put(channel, "k", "1").getRevision()).isEqualTo(2);
            assertThat(put(channel, "k", "2").getRevision()).isEqualTo(3);
            RangeResponse read = get(channel, "k");
            assertThat(read.getHeader().getRevision()).isEqualTo(3);
            assertThat(read.getKvs(0).getValue()).isEqualTo(bytes("2"));
            List<Event> events = new ArrayList<>();
            while (events.size() < 2) {
                events.addAll(recorder.responses.take().getEventsList());
            }
            assertThat(events.get(0).getKv().getModRevision()).isEqualTo(2);
            assertThat(events.get(1).getKv()).isEqualTo(read.getKvs(0));
            assertThat(events.get(1).getPrevKv().getValue()).isEqualTo(bytes("1"));
        }
    }

    @Test
    void restart_preserves_identity_and_data() throws Exception {
        ResponseHeader before;
        try (NightjarServer server = start()) {
            before = put(connect(server), "k", "1");
        }
        try (NightjarServer server = start()) {
            RangeResponse read = get(connect(server), "k");
            assertThat(read.getKvs(0).getValue()).isEqualTo(bytes("1"));
            assertThat(read.getHeader().getRevision()).isEqualTo(before.getRevision());
            assertThat(read.getHeader().getMemberId()).isEqualTo(before.getMemberId());
            assertThat(read.getHeader().getClusterId()).isEqualTo(before.getClusterId());
            assertThat(read.getHeader().getRaftTerm()).isGreaterThanOrEqualTo(before.getRaftTerm());
        }
    }

    @Test
    void client_port_in_use_fails_startup_and_releases_the_directory() throws Exception {
        try (ServerSocket occupied = new ServerSocket()) {
            occupied.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            ServerConfig config = config("127.0.0.1:" + occupied.getLocalPort());
            assertThatThrownBy(() -> NightjarServer.start(config))
                    .isInstanceOf(StartupException.class)
                    .hasMessageContaining(String.valueOf(occupied.getLocalPort()))
                    .hasMessageContaining("address already in use");
        }
        start().close();
    }

    @Test
    void peer_port_in_use_fails_startup_without_leaking_threads() throws Exception {
        try (ServerSocket occupied = new ServerSocket()) {
            occupied.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            ServerConfig config = config("127.0.0.1:0", "127.0.0.1:" + occupied.getLocalPort());
            assertThatThrownBy(() -> NightjarServer.start(config))
                    .isInstanceOf(StartupException.class)
                    .hasMessage("listen tcp 127.0.0.1:" + occupied.getLocalPort() + ": bind: address already in use");
        }
        start().close();
        ServerThreads.awaitExit();
    }

    @Test
    void https_client_url_requires_a_certificate() {
        assertThatThrownBy(() -> NightjarServer.start(ServerConfig.of(Map.of(
                        "data-dir", directory.resolve("data").toString(),
                        "listen-peer-urls", "http://127.0.0.1:0",
                        "listen-client-urls", "https://127.0.0.1:0",
                        "advertise-client-urls", "https://127.0.0.1:0"))))
                .isInstanceOf(StartupException.class)
                .hasMessage("TLS key/cert (--cert-file, --key-file) must be provided for client url "
                        + "https://127.0.0.1:0 with HTTPS scheme");
    }

    @Test
    void https_peer_url_requires_a_certificate() throws Exception {
        ServerConfig config = ServerConfig.of(
                Map.of("data-dir", directory.resolve("data").toString(), "listen-peer-urls", "https://127.0.0.1:0"));
        assertThatThrownBy(() -> NightjarServer.start(config))
                .isInstanceOf(StartupException.class)
                .hasMessage("cannot listen on TLS for 127.0.0.1:0: KeyFile and CertFile are not presented");
    }

    @Test
    void peer_listener_serves_version_and_members_but_not_health() throws Exception {
        try (NightjarServer server = start();
                HttpClient client = HttpClient.newHttpClient()) {
            String peer = server.peerUrls().getFirst().toString();
            assertThat(httpGet(client, peer + "/version").body())
                    .isEqualTo("{\"etcdserver\":\"3.7.3\",\"etcdcluster\":\"3.7.0\",\"storage\":\"3.7.0\"}");
            HttpResponse<String> members = httpGet(client, peer + "/members");
            String address = server.clientUrls().getFirst().toString();
            assertThat(address).doesNotEndWith(":0");
            assertThat(members.body())
                    .isEqualTo("[{\"id\":" + Long.toUnsignedString(Long.parseUnsignedLong(server.memberId(), 16))
                            + ",\"peerURLs\":[\"http://localhost:2380\"],\"name\":\"default\","
                            + "\"clientURLs\":[\"" + address + "\"]}]\n");
            assertThat(members.headers().firstValue("x-etcd-cluster-id")).isPresent();
            assertThat(httpGet(client, peer + "/health").statusCode()).isEqualTo(404);
        }
    }

    private static HttpResponse<String> httpGet(HttpClient client, String url) throws Exception {
        return client.send(HttpRequest.newBuilder(URI.create(url)).build(), HttpResponse.BodyHandlers.ofString());
    }

    @Test
    void second_server_on_the_same_directory_is_rejected() throws Exception {
        try (NightjarServer server = start()) {
            assertThatThrownBy(this::start)
                    .isInstanceOf(StartupException.class)
                    .hasMessageContaining("is used by another server in this process");
            assertThat(put(connect(server), "k", "1").getRevision()).isEqualTo(2);
        }
    }

    @Test
    void close_releases_the_port_and_stops_all_threads() throws Exception {
        NightjarServer server = start();
        InetSocketAddress address = (InetSocketAddress) server.clientAddresses().getFirst();
        put(connect(server), "k", "1");
        server.close();
        server.close();
        try (ServerSocket rebound = new ServerSocket()) {
            rebound.setReuseAddress(true);
            rebound.bind(address);
        }
        ServerThreads.awaitExit();
    }

    @Test
    @Timeout(100) // shorter than the grace period
    void idle_watch_does_not_delay_shutdown_and_fails_with_unavailable() throws Exception {
        Map<String, String> flags = new HashMap<>(flags("127.0.0.1:0", "127.0.0.1:0"));
        // Makes the grace period 105 seconds: two election timeouts plus five.
        flags.put("election-timeout", "50000");
        NightjarServer server = NightjarServer.start(ServerConfig.of(flags));
        WatchRecorder recorder = watch(connect(server), "k");
        server.close();
        assertThat(recorder.ended.get().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
    }

    @Test
    void unknown_alarm_type_is_ignored() throws Exception {
        try (NightjarServer server = start()) {
            ManagedChannel channel = connect(server);
            AlarmResponse response = MaintenanceGrpc.newBlockingStub(channel)
                    .alarm(AlarmRequest.newBuilder()
                            .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                            .setAlarmValue(99)
                            .build());
            assertThat(response.getAlarmsList()).isEmpty();
            assertThat(put(channel, "k", "1").getRevision()).isEqualTo(2);
            assertThat(server.stopped()).isNotDone();
        }
    }
}
