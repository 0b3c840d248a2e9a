/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.server.WireServer;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the Server-Sent Events front end against handlers that send what each test needs. */
@Timeout(300)
class EventStreamFormatTest {

    private static final String RETRY = "retry: 1000\n\n";

    private final EventLoops loops = EventLoops.create(1);
    private final ExecutorService conversions = Executors.newSingleThreadExecutor();
    private final HttpClient client = HttpClient.newHttpClient();
    private final WireServer server;
    private volatile RawHandler handler = (_, _) -> RawCall.Listener.NOOP;

    EventStreamFormatTest() throws Exception {
        RawHandler current = (call, headers) -> handler.start(call, headers);
        server = WireServer.builder(loops)
                .listen(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .http(new Gateway(
                        Map.of(SubscriptionGrpc.getSubscribeMethod().getFullMethodName(), current),
                        new WireObserver() {},
                        1 << 20,
                        128,
                        conversions,
                        () -> false))
                .start();
    }

    @AfterEach
    void close() {
        client.shutdownNow();
        server.shutdown(Duration.ZERO).join();
        conversions.close();
        loops.close();
    }

    @Test
    void events_are_independent_of_how_the_input_is_split() throws Exception {
        ByteBuf framed = framed(
                "reset { reason: COMPACTED }",
                "snapshot { kvs { key: '\\360\\237\\230\\200\\342\\202' value: '\\r\\n\\nid: 1\\\"\\\\\\033\\342\\200\\250\\355\\263\\277' } }",
                "resume_revision: 9223372036854775807 resume_token: 'tttttttttttttttttttttttttttttttttttttttt' synced {}",
                "changes {}",
                "resume_revision: 3 resume_token: 't3' bookmark {}");
        String expected = """
            event: reset
            data: {"reset":{"reason":"COMPACTED"}}
            id: 0

            event: snapshot
            data: {"snapshot":{"kvs":[{"key":"%s\\udce2\\udc82","value":"\\u000d\\n\\nid: 1\\"\\\\\\u001b\\u2028\\udced\\udcb3\\udcbf"}]}}

            event: synced
            data: {"resume_revision":"9223372036854775807","resume_token":"tttttttttttttttttttttttttttttttttttttttt","synced":{}}
            id: tttttttttttttttttttttttttttttttttttttttt

            event: changes
            data: {"changes":{}}

            event: bookmark
            data: {"resume_revision":"3","resume_token":"t3","bookmark":{}}
            id: t3

            """.formatted(Character.toString(0x1f600));
        for (int step = 1; step <= framed.readableBytes(); step++) {
            JsonResponseEncoder encoder = new EventStreamFormat(BytesEncoding.TEXT).newEncoder();
            ByteBuf source = framed.duplicate();
            ByteBuf in = Unpooled.buffer();
            ByteBuf out = Unpooled.buffer();
            while (source.isReadable()) {
                encoder.write(in.writeBytes(source, Math.min(step, source.readableBytes())), out);
            }
            assertThat(out.toString(StandardCharsets.UTF_8))
                    .as("%d bytes at a time", step)
                    .isEqualTo(expected);
        }
    }

    @ParameterizedTest
    @CsvSource({
        "INVALID_ARGUMENT, 400",
        "UNAUTHENTICATED, 401",
        "PERMISSION_DENIED, 403",
        "UNAVAILABLE, 200",
        "RESOURCE_EXHAUSTED, 200"
    })
    void only_permanent_errors_have_an_http_error_status(Status.Code code, int httpStatus) throws Exception {
        handler = (call, _) -> finish(call, code.toStatus().withDescription("why"));

        HttpResponse<String> response = get("key=a");

        String error = "{\"code\":" + code.value() + ",\"message\":\"why\"}";
        assertThat(response.statusCode()).isEqualTo(httpStatus);
        assertThat(response.body())
                .isEqualTo(httpStatus == 200 ? RETRY + "event: failure\ndata: " + error + "\n\n" : error);
    }

    @Test
    void error_after_an_event_is_a_failure_event() throws Exception {
        ByteBuf bookmark = framed("resume_revision: 3 resume_token: 't3' bookmark {}");
        handler = (call, _) -> {
            call.send(bookmark);
            return finish(call, Status.PERMISSION_DENIED.withDescription("two\nlines"));
        };

        assertThat(get("key=a").body())
                .startsWith(RETRY + "event: bookmark\n")
                .endsWith("id: t3\n\nevent: failure\ndata: {\"code\":7,\"message\":\"two\\nlines\"}\n\n");
    }

    @Test
    void stream_requires_a_leader_unless_a_header_says_otherwise() throws Exception {
        handler = (call, headers) ->
                finish(call, Status.UNAVAILABLE.withDescription("hasleader " + headers.get("hasleader")));

        assertThat(get("key=a").body()).contains("hasleader true");
        assertThat(get("key=a", "Grpc-Metadata-hasleader", "false").body()).contains("hasleader false");
    }

    @Test
    void client_that_does_not_read_blocks_the_handler_and_its_disconnect_cancels_the_call() throws Exception {
        Flood flood = new Flood(framed("snapshot { kvs { value: '" + "v".repeat(100_000) + "' } }"));
        handler = (call, _) -> flood.attach(call);
        try (Socket unread = new Socket()) {
            unread.setReceiveBufferSize(4096);
            unread.connect(server.addresses().getFirst());
            unread.getOutputStream()
                    .write(("GET " + SubscribeQuery.PATH + "?prefix= HTTP/1.1\r\nhost: x\r\n\r\n")
                            .getBytes(StandardCharsets.US_ASCII));
            assertThat(unread.getInputStream().read()).isEqualTo('H');

            long sent;
            do {
                sent = flood.sentBytes.get();
                for (int i = 0; i < 10; i++) {
                    conversions.submit(() -> {}).get();
                    loops.all()
                            .getFirst()
                            .schedule(() -> {}, 0, TimeUnit.NANOSECONDS)
                            .get();
                }
                assertThat(sent)
                        .as("bytes in the server and the socket buffers")
                        .isLessThan(32 << 20);
            } while (flood.sentBytes.get() > sent);
        }
        assertThat(flood.cancelled.get().getCode()).isEqualTo(Status.Code.CANCELLED);
    }

    private static RawCall.Listener finish(RawCall call, Status status) {
        call.finish(status);
        return RawCall.Listener.NOOP;
    }

    private HttpResponse<String> get(String query, String... headers) throws Exception {
        int port = ((InetSocketAddress) server.addresses().getFirst()).getPort();
        HttpRequest.Builder request =
                HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + SubscribeQuery.PATH + "?" + query));
        if (headers.length > 0) {
            request.headers(headers);
        }
        return client.send(request.build(), HttpResponse.BodyHandlers.ofString());
    }

    private static ByteBuf framed(String... responses) throws TextFormat.ParseException {
        ByteBuf framed = Unpooled.buffer();
        for (String response : responses) {
            byte[] bytes = TextFormat.parse(response, SubscribeResponse.class).toByteArray();
            framed.writeByte(0).writeInt(bytes.length).writeBytes(bytes);
        }
        return framed;
    }

    /** Repeats a message while the call is writable, up to a limit that only missing backpressure reaches. */
    private static final class Flood implements RawCall.Listener {

        final AtomicLong sentBytes = new AtomicLong();
        final CompletableFuture<Status> cancelled = new CompletableFuture<>();
        private final ByteBuf message;
        private @Nullable RawCall call;

        Flood(ByteBuf message) {
            this.message = message;
        }

        Flood attach(RawCall started) {
            call = started;
            return this;
        }

        @Override
        public void onMessage(ByteBuf request) {
            onWritable();
        }

        @Override
        public void onWritable() {
            while (call != null && call.isWritable() && sentBytes.addAndGet(message.readableBytes()) < 64 << 20) {
                call.send(message.copy());
            }
        }

        @Override
        public void onHalfClose() {}

        @Override
        public void onCancel(Status status) {
            cancelled.complete(status);
        }
    }
}
