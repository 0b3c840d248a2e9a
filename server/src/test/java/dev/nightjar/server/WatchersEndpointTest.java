/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.WatchCreateRequest;
import dev.nightjar.api.etcdserverpb.WatchGrpc;
import dev.nightjar.api.etcdserverpb.WatchRequest;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.server.config.ServerConfig;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code /debug/watchers} and the watch metrics against a running server. */
@Timeout(300)
final class WatchersEndpointTest {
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

    @Test
    void watcher_is_listed_with_its_range_client_and_options() throws Exception {
        try (NightjarServer server = start(Map.of("enable-pprof", "true"))) {
            ManagedChannel channel = connect(server);
            try {
                BlockingQueue<WatchResponse> responses = new LinkedBlockingQueue<>();
                StreamObserver<WatchRequest> requests =
                        WatchGrpc.newStub(channel).watch(new ResponseQueue(responses));
                requests.onNext(WatchRequest.newBuilder()
                        .setCreateRequest(WatchCreateRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8("é\"/"))
                                .setRangeEnd(ByteString.copyFrom(new byte[] {(byte) 0xff, 0}))
                                .setPrevKv(true)
                                .addFilters(WatchCreateRequest.FilterType.NODELETE))
                        .build());
                long revision = responses.take().getHeader().getRevision();

                HttpResponse<String> listing = get(server, "/debug/watchers?limit=5");
                assertThat(listing.statusCode()).isEqualTo(200);
                assertThat(listing.body())
                        .startsWith("{\"revision\":" + revision + ",\"totals\":{\"streams\":1,\"watchers\":1,"
                                + "\"unsynced\":0,\"victims\":0,\"queued_bytes\":0},\"streams\":[{\"stream\":1,"
                                + "\"client\":\"127.0.0.1:")
                        .contains("\"watchers\":1,\"lagging\":0,\"queued_bytes\":0,\"takes_events\":true}]")
                        .contains("{\"lag\":0,\"state\":\"synced\",\"next_revision\":" + (revision + 1)
                                + ",\"key\":\"é\\\"/\",\"range_end_base64\":\"/wA=\",\"client\":\"127.0.0.1:")
                        .endsWith(",\"stream\":1,\"watch_id\":0,\"options\":[\"nodelete\",\"prev_kv\"]}]}\n");
                assertThat(get(server, "/metrics").body())
                        .contains("nightjar_watch_watchers{state=\"synced\"} 1\n")
                        .containsPattern("nightjar_watch_sent_bytes_total [1-9]");
            } finally {
                channel.shutdownNow();
            }
        }
    }

    @Test
    void endpoint_is_disabled_by_default() throws Exception {
        try (NightjarServer server = start(Map.of())) {
            assertThat(get(server, "/debug/watchers").statusCode()).isEqualTo(404);
        }
        try (NightjarServer server = start(Map.of("log-level", "debug"))) {
            assertThat(get(server, "/debug/watchers").statusCode()).isEqualTo(200);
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
}
