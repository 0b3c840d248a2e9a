/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.ListWatchersRequest;
import dev.nightjar.proto.v1.ListWatchersResponse;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.StreamObserver;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the Admin service and the watch metrics against a running server. */
@Timeout(300)
final class AdminEndpointTest {
    @TempDir
    Path directory;

    private NightjarServer start(Map<String, String> flags) throws Exception {
        Map<String, String> all = new HashMap<>(flags);
        all.put("data-dir", directory.resolve("data").toString());
        all.put("listen-client-urls", "http://127.0.0.1:0");
        all.put("advertise-client-urls", "http://127.0.0.1:0");
        all.put("listen-peer-urls", "http://127.0.0.1:0");
        return NightjarServer.start(ServerConfig.of(all));
    }

    private static HttpResponse<String> get(NightjarServer server, String path) throws Exception {
        URI target = URI.create(server.clientUrls().getFirst() + path);
        try (HttpClient client = HttpClient.newHttpClient()) {
            HttpRequest request = HttpRequest.newBuilder(target)
                    .version(HttpClient.Version.HTTP_1_1)
                    .build();
            return client.send(request, HttpResponse.BodyHandlers.ofString());
        }
    }

    private static ManagedChannel connect(NightjarServer server) {
        return NettyChannelBuilder.forAddress(server.clientAddresses().getFirst())
                .usePlaintext()
                .build();
    }

    /** Queues responses and ignores the end of the stream. */
    private record ResponseQueue(BlockingQueue<WatchResponse> queue) implements StreamObserver<WatchResponse> {
        @Override
        public void onNext(WatchResponse response) {
            queue.add(response);
        }

        @Override
        public void onError(Throwable error) {
            // expected when the test closes the channel
        }

        @Override
        public void onCompleted() {
            // the server never completes a watch stream
        }
    }

    private static HttpResponse<String> list(NightjarServer server, String body) throws Exception {
        return post(server, "/nightjar/v1/admin/watchers", body);
    }

    private static HttpResponse<String> post(NightjarServer server, String path, String body) throws Exception {
        URI target = URI.create(server.clientUrls().getFirst() + path);
        try (HttpClient client = HttpClient.newHttpClient()) {
            HttpRequest request = HttpRequest.newBuilder(target)
                    .version(HttpClient.Version.HTTP_1_1)
                    .POST(HttpRequest.BodyPublishers.ofString(body))
                    .build();
            return client.send(request, HttpResponse.BodyHandlers.ofString());
        }
    }

    /** Creates identical watchers on a new stream, and waits until they exist. */
    private static void watch(ManagedChannel channel, WatchCreateRequest.Builder create, int count)
            throws InterruptedException {
        BlockingQueue<WatchResponse> responses = new LinkedBlockingQueue<>();
        StreamObserver<WatchRequest> requests = WatchGrpc.newStub(channel).watch(new ResponseQueue(responses));
        WatchRequest request =
                WatchRequest.newBuilder().setCreateRequest(create).build();
        for (int i = 0; i < count; i++) {
            requests.onNext(request);
        }
        for (int i = 0; i < count; i++) {
            assertThat(responses.take().getCancelReason()).isEmpty();
        }
    }

    @Test
    void watcher_is_listed_with_its_range_client_and_options() throws Exception {
        try (NightjarServer server = start(Map.of())) {
            ManagedChannel channel = connect(server);
            try {
                watch(
                        channel,
                        WatchCreateRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8("a"))
                                .setRangeEnd(ByteString.copyFrom(new byte[] {(byte) 0xff, 0}))
                                .setPrevKv(true)
                                .addFilters(WatchCreateRequest.FilterType.NODELETE),
                        1);

                assertThat(list(server, "{}").body())
                        .contains("\"revision\":\"1\",\"totals\":{\"streams\":\"1\",\"watchers\":\"1\"},"
                                + "\"streams\":[{\"id\":\"1\",\"client\":\"127.0.0.1:")
                        .contains("\"watchers\":\"1\",\"writable\":true}],\"watchers\":[{\"stream_id\":\"1\","
                                + "\"ranges\":[{\"key\":\"YQ==\",\"range_end\":\"/wA=\"}],\"state\":\"SYNCED\","
                                + "\"next_revision\":\"2\",\"options\":[\"nodelete\",\"prev_kv\"]}]}");
                assertThat(get(server, "/metrics").body())
                        .contains("nightjar_watch_watchers{state=\"synced\"} 1\n")
                        .containsPattern("nightjar_watch_sent_bytes_total [1-9]")
                        .contains(
                                "grpc_server_started_total{grpc_method=\"ListWatchers\",grpc_service=\"nightjar.v1.Admin\",grpc_type=\"unary\"} 1\n");
                for (int limit : new int[] {-1, 10_001}) {
                    HttpResponse<String> rejected = list(server, "{\"limit\":" + limit + "}");
                    assertThat(rejected.statusCode()).isEqualTo(400);
                    assertThat(rejected.body()).contains("limit must be from 0 to 10000");
                }
            } finally {
                channel.shutdownNow();
            }
        }
    }

    @Test
    @Tag("memory")
    void listing_of_long_keys_fits_the_default_message_size_of_grpc() throws Exception {
        int count = 5000;
        ByteString key = ByteString.copyFromUtf8("k".repeat(600));
        try (NightjarServer server = start(Map.of())) {
            ManagedChannel channel = connect(server);
            try {
                watch(channel, WatchCreateRequest.newBuilder().setKey(key).setRangeEnd(key.concat(key)), count);
                AdminGrpc.AdminBlockingStub admin = AdminGrpc.newBlockingStub(channel);

                ListWatchersResponse all = admin.listWatchers(
                        ListWatchersRequest.newBuilder().setLimit(count).build());

                assertThat(all.getTotals().getWatchers()).isEqualTo(count);
                assertThat(all.getWatchersCount()).isBetween(2500, count - 1);
                assertThat(all.getWatchers(0).getTruncated()).isTrue();
                assertThat(all.getWatchers(0).getRanges(0).getKey()).isEqualTo(key.substring(0, 512));
                assertThat(admin.listWatchers(ListWatchersRequest.getDefaultInstance())
                                .getWatchersCount())
                        .isEqualTo(100);
            } finally {
                channel.shutdownNow();
            }
        }
    }

    @Test
    void malformed_watch_request_ends_the_stream_and_is_counted() throws Exception {
        MethodDescriptor<byte[], byte[]> watch = MethodDescriptor.<byte[], byte[]>newBuilder()
                .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                .setFullMethodName(WatchGrpc.getWatchMethod().getFullMethodName())
                .setRequestMarshaller(new BytesMarshaller())
                .setResponseMarshaller(new BytesMarshaller())
                .build();
        try (NightjarServer server = start(Map.of())) {
            ManagedChannel channel = connect(server);
            try {
                CompletableFuture<Status> end = new CompletableFuture<>();
                ClientCall<byte[], byte[]> call = channel.newCall(watch, CallOptions.DEFAULT);
                call.start(
                        new ClientCall.Listener<>() {
                            @Override
                            public void onClose(Status status, Metadata trailers) {
                                end.complete(status);
                            }
                        },
                        new Metadata());
                call.request(1);
                call.sendMessage(new byte[] {0x0a, 0x7f});
                assertThat(end.get().getCode()).isEqualTo(Status.Code.INTERNAL);
                assertThat(get(server, "/metrics").body())
                        .contains("etcd_network_server_stream_failures_total{API=\"watch\",Type=\"receive\"} 1\n");
            } finally {
                channel.shutdownNow();
            }
        }
    }

    private static final class BytesMarshaller implements MethodDescriptor.Marshaller<byte[]> {
        @Override
        public InputStream stream(byte[] value) {
            return new ByteArrayInputStream(value);
        }

        @Override
        public byte[] parse(InputStream stream) {
            return new byte[0];
        }
    }

    @Test
    void subscription_is_listed_with_its_own_options_and_a_bounded_number_of_ranges() throws Exception {
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder().setKeysOnly(true);
        for (int i = 0; i < 100; i++) {
            request.addRangesBuilder().setKey(ByteString.copyFromUtf8("%0128d".formatted(i)));
        }
        try (NightjarServer server = start(Map.of())) {
            ManagedChannel channel = connect(server);
            try {
                var _ = SubscriptionGrpc.newBlockingStub(channel)
                        .subscribe(request.build())
                        .next();

                ListWatchersResponse listing =
                        AdminGrpc.newBlockingStub(channel).listWatchers(ListWatchersRequest.getDefaultInstance());

                assertThat(listing.getStreams(0).getSubscription()).isTrue();
                assertThat(listing.getWatchers(0).getOptionsList()).containsExactly("keys_only");
                assertThat(listing.getWatchers(0).getRangesList())
                        .isEqualTo(request.getRangesList().subList(0, 32));
                assertThat(listing.getWatchers(0).getTruncated()).isTrue();
            } finally {
                channel.shutdownNow();
            }
        }
    }

    @Test
    void replica_is_added_through_the_gateway() throws Exception {
        try (NightjarServer server = start(Map.of())) {
            String path = "/nightjar/v1/admin/replica/add";
            assertThat(post(server, path, "{}").statusCode()).isEqualTo(400);
            assertThat(post(server, path, "{\"peer_urls\":[\"http://127.0.0.1:1\"]}")
                            .body())
                    .contains("\"peer_urls\":[\"http://127.0.0.1:1\"],\"role\":\"READ_REPLICA\"},\"members\":[");
        }
    }
}
