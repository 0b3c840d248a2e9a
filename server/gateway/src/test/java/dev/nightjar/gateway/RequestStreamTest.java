/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.server.WireServer;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Checks that the event loop polls its other connections between batches of a stream's requests, however they arrive. */
class RequestStreamTest {
    private static final int COUNT = 200;
    private static final int BATCH = JsonRequestReader.MAX_INLINE_BYTES / JsonRequestReader.MIN_REQUEST_BYTES;
    private static final List<String> REQUESTS = IntStream.range(0, COUNT)
            .mapToObj("{\"cancel_request\":{\"watch_id\":%d}}"::formatted)
            .toList();

    private static final String UPGRADE = """
            GET /v3/watch HTTP/1.1\r
            host: x\r
            connection: upgrade\r
            upgrade: websocket\r
            sec-websocket-version: 13\r
            sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r
            \r
            """;

    private final LinkedBlockingQueue<String> events = new LinkedBlockingQueue<>();
    private final AtomicInteger largestBatch = new AtomicInteger();
    private final EventLoops loops = EventLoops.create(1);
    private final WireServer server;
    private final Socket socket;

    RequestStreamTest() throws Exception {
        server = WireServer.builder(loops)
                .listen(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .http(new Gateway(
                        Map.of(WatchGrpc.getWatchMethod().getFullMethodName(), (call, _) -> new Recorder(call)),
                        new WireObserver() {},
                        1 << 20,
                        128,
                        Runnable::run,
                        () -> false))
                .start();
        var address = (InetSocketAddress) server.addresses().getFirst();
        socket = new Socket(address.getAddress(), address.getPort());
    }

    @AfterEach
    void close() throws IOException {
        socket.close();
        server.shutdown(Duration.ZERO).join();
        loops.close();
    }

    @Test
    void requests_in_one_body() throws Exception {
        String body = String.join("", REQUESTS);

        send("POST /v3/watch HTTP/1.1\r\nhost: x\r\ncontent-length: " + body.length() + "\r\n\r\n" + body);

        assertThat(largestBatch()).isLessThanOrEqualTo(BATCH);
        assertThat(nextEvent()).isEqualTo("half-close");
    }

    @Test
    void requests_in_one_websocket_frame() throws Exception {
        upgrade();

        send(frame(String.join("", REQUESTS)));

        assertThat(largestBatch()).as("a slice is neither exceeded nor wasted").isEqualTo(BATCH);
    }

    @Test
    void requests_in_consecutive_websocket_frames() throws Exception {
        upgrade();

        send(String.join("", REQUESTS.stream().map(RequestStreamTest::frame).toList()));

        assertThat(largestBatch()).isLessThanOrEqualTo(BATCH);
    }

    private void upgrade() throws IOException {
        send(UPGRADE);
        assertThat(socket.getInputStream().readNBytes(12)).asString(ISO_8859_1).isEqualTo("HTTP/1.1 101");
    }

    /** Encodes a final text frame, masked with zeros. */
    private static String frame(String text) {
        int size = text.length();
        String length = size < 126 ? "" + (char) (0x80 | size) : "\u00fe" + (char) (size >> 8) + (char) (size & 0xff);
        return "\u0081" + length + "\0\0\0\0" + text;
    }

    private void send(String bytes) throws IOException {
        socket.getOutputStream().write(bytes.getBytes(ISO_8859_1));
    }

    /** Waits for all requests in their order, and returns the most that one round of the event loop delivered. */
    private int largestBatch() throws InterruptedException {
        for (int id = 0; id < COUNT; id++) {
            assertThat(nextEvent()).isEqualTo("request " + id);
        }
        return largestBatch.get();
    }

    private String nextEvent() throws InterruptedException {
        return String.valueOf(events.poll(60, TimeUnit.SECONDS));
    }

    private final class Recorder implements RawCall.Listener {
        private final RawCall call;
        private int batch;

        Recorder(RawCall call) {
            this.call = call;
        }

        @Override
        public void onMessage(ByteBuf message) {
            if (batch++ == 0) {
                // Unlike a submitted task, a scheduled one waits for the next round of the event loop.
                var _ = call.eventLoop().schedule(() -> batch = 0, 0, TimeUnit.NANOSECONDS);
            }
            largestBatch.accumulateAndGet(batch, Math::max);
            try {
                WatchRequest request = WatchRequest.parseFrom(message.nioBuffer());
                events.add("request " + request.getCancelRequest().getWatchId());
            } catch (InvalidProtocolBufferException e) {
                throw new UncheckedIOException(e);
            }
        }

        @Override
        public void onHalfClose() {
            events.add("half-close");
        }

        @Override
        public void onCancel(Status status) {
            events.add("cancel: " + status);
        }
    }
}
