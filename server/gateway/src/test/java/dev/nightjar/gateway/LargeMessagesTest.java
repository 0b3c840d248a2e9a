/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.util.JsonFormat;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.server.WireServer;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoop;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Checks that large messages are converted off the event loop. The server has one event loop, and the test runs the
 * offloaded tasks by hand.
 */
@Timeout(300)
class LargeMessagesTest {
    private static final String RANGE = KVGrpc.getRangeMethod().getFullMethodName();
    private static final int MESSAGE_LIMIT = 10 << 20;

    private final LinkedBlockingQueue<Runnable> offloaded = new LinkedBlockingQueue<>();
    private final LinkedBlockingQueue<Integer> requests = new LinkedBlockingQueue<>();
    private final EventLoops loops = EventLoops.create(1);
    private final HttpClient client = HttpClient.newHttpClient();
    private final WireServer server;

    private volatile RangeResponse response = RangeResponse.getDefaultInstance();

    LargeMessagesTest() throws Exception {
        server = WireServer.builder(loops)
                .listen(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .http(new Gateway(
                        Map.of(RANGE, (call, headers) -> new Range(call)),
                        new WireObserver() {},
                        MESSAGE_LIMIT,
                        128,
                        offloaded::add,
                        () -> false))
                .start();
    }

    @AfterEach
    void close() {
        server.shutdown(Duration.ZERO).join();
        loops.close();
        client.close();
    }

    /** Records the size of the request and sends the configured response. */
    private final class Range implements RawCall.Listener {
        private final RawCall call;

        Range(RawCall call) {
            this.call = call;
        }

        @Override
        public void onMessage(ByteBuf message) {
            requests.add(message.readableBytes());
            byte[] bytes = response.toByteArray();
            call.sendAndFinish(
                    Unpooled.buffer().writeByte(0).writeInt(bytes.length).writeBytes(bytes));
        }

        @Override
        public void onHalfClose() {}

        @Override
        public void onCancel(Status status) {}
    }

    private InetSocketAddress address() {
        return (InetSocketAddress) server.addresses().getFirst();
    }

    private CompletableFuture<HttpResponse<String>> range(int keyBytes) {
        String key = "AAAA".repeat(keyBytes / 3);
        return client.sendAsync(
                HttpRequest.newBuilder(
                                URI.create("http://127.0.0.1:" + address().getPort() + "/v3/kv/range"))
                        .POST(HttpRequest.BodyPublishers.ofString("{\"key\":\"" + key + "\"}"))
                        .build(),
                HttpResponse.BodyHandlers.ofString());
    }

    private static RangeResponse values(int count, int bytes) {
        RangeResponse.Builder response = RangeResponse.newBuilder();
        for (int i = 0; i < count; i++) {
            response.addKvs(KeyValue.newBuilder().setVersion(i).setValue(ByteString.copyFrom(new byte[bytes])));
        }
        return response.build();
    }

    private Runnable next() throws InterruptedException {
        return Objects.requireNonNull(offloaded.poll(60, TimeUnit.SECONDS), "no task was offloaded");
    }

    /** Runs an offloaded task and waits until the event loop has run its continuation. */
    private void run(Runnable task) throws Exception {
        task.run();
        EventLoop loop = loops.all().getFirst();
        loop.submit(() -> {}).get(60, TimeUnit.SECONDS);
        loop.schedule(() -> {}, 0, TimeUnit.NANOSECONDS).get(60, TimeUnit.SECONDS); // runs after the time slice
    }

    @Test
    void large_request_is_parsed_off_the_event_loop() throws Exception {
        CompletableFuture<HttpResponse<String>> slow = range(30_000);
        Runnable parse = next();
        assertThat(range(3).get(60, TimeUnit.SECONDS).statusCode()).isEqualTo(200);
        assertThat(requests).as("only the small request was delivered").containsExactly(5);
        run(parse);
        assertThat(slow.get(60, TimeUnit.SECONDS).statusCode()).isEqualTo(200);
        assertThat(requests).hasSize(2);
        assertThat(offloaded).isEmpty();
    }

    @Test
    void large_response_is_encoded_in_batches_off_the_event_loop() throws Exception {
        response = values(100, 20_000);
        CompletableFuture<HttpResponse<String>> slow = range(3);
        Runnable batch = next();
        response = values(1, 10);
        assertThat(range(3).get(60, TimeUnit.SECONDS).body()).contains("AAAA");
        int batches = 0;
        while (!slow.isDone()) {
            if (batch != null) {
                run(batch);
                batches++;
            }
            batch = offloaded.poll(10, TimeUnit.MILLISECONDS);
        }
        assertThat(batches).isGreaterThanOrEqualTo(100 * 20_000 / JsonResponseWriter.BATCH_BYTES);
        RangeResponse.Builder received = RangeResponse.newBuilder();
        JsonFormat.parser().merge(slow.get(60, TimeUnit.SECONDS).body(), received);
        assertThat(received.build()).isEqualTo(values(100, 20_000));
    }

    @Test
    void encoding_pauses_while_the_client_does_not_read() throws Exception {
        response = values(60, 1_000_000);
        try (Socket unread = new Socket()) {
            unread.setReceiveBufferSize(4096);
            unread.connect(address());
            unread.getOutputStream()
                    .write("POST /v3/kv/range HTTP/1.1\r\nhost: x\r\ncontent-length: 2\r\n\r\n{}"
                            .getBytes(StandardCharsets.US_ASCII));
            int batches = 0;
            for (Runnable batch = next(); batch != null; batch = offloaded.poll()) {
                run(batch);
                batches++;
            }
            assertThat(batches).isLessThan(60 * 1_000_000 / JsonResponseWriter.BATCH_BYTES / 2);
        }
    }
}
