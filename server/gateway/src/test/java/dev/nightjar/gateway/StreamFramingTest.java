/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.util.JsonFormat;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.server.WireServer;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Random messages, sent alone, several at a time and in parts, each arrive as one HTTP/1.1 chunk or one WebSocket
 * frame. Replay with {@code -Dnightjar.seed}.
 */
@Timeout(300)
class StreamFramingTest {
    private static final String RESULT = "{\"result\":";
    private static final String ERROR = "{\"error\":{\"code\":14,\"message\":\"two\\nlines\"}}";

    private static final String UPGRADE = """
            GET /v3/watch HTTP/1.1\r
            host: x\r
            connection: upgrade\r
            upgrade: websocket\r
            sec-websocket-version: 13\r
            sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r
            \r
            """;
    private static final int FINAL_TEXT = 0x81;
    private static final int FINAL_CLOSE = 0x88;

    private final long seed = Long.getLong("nightjar.seed", 1);
    private final Random random = new Random(seed);
    private final List<WatchResponse> messages = new ArrayList<>();
    private final List<Consumer<RawCall>> steps = new ArrayList<>();
    private final EventLoops loops = EventLoops.create(1);
    private final ExecutorService conversions = Executors.newSingleThreadExecutor();
    private final WireServer server;

    StreamFramingTest() throws Exception {
        for (int i = 0; i < 60; i++) {
            if (random.nextInt(4) == 0) {
                addMessageInParts();
            } else {
                addWholeMessages(1 + random.nextInt(4));
            }
        }
        steps.add(call -> call.finish(Status.UNAVAILABLE.withDescription("two\nlines")));
        server = WireServer.builder(loops)
                .listen(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .http(new Gateway(
                        Map.of(WatchGrpc.getWatchMethod().getFullMethodName(), (call, _) -> new Sender(call)),
                        new WireObserver() {},
                        1 << 20,
                        128,
                        conversions,
                        () -> false))
                .start();
    }

    @AfterEach
    void close() {
        server.shutdown(Duration.ZERO).join();
        conversions.close();
        loops.close();
    }

    @Test
    void each_message_is_one_chunk() throws IOException {
        List<String> chunks = new ArrayList<>();
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port())) {
            InputStream body = post(socket, "HTTP/1.1");
            for (int size = chunkSize(body); size > 0; size = chunkSize(body)) {
                chunks.add(new String(body.readNBytes(size), StandardCharsets.UTF_8));
                assertThat(line(body)).as("end of a chunk, seed %d", seed).isEmpty();
            }
        }
        assertThat(chunks.stream()
                        .filter(chunk -> chunk.indexOf('\n') != chunk.length() - 1)
                        .count())
                .as("chunks that are not one line, seed %d", seed)
                .isZero();
        assertAllMessages(chunks.stream().map(String::strip).toList());
    }

    @Test
    void http_1_0_gets_lines_without_chunks() throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port())) {
            byte[] body = post(socket, "HTTP/1.0").readAllBytes();
            assertAllMessages(new String(body, StandardCharsets.UTF_8).lines().toList());
        }
    }

    @Test
    void each_message_is_one_websocket_frame() throws IOException {
        List<String> frames = new ArrayList<>();
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port())) {
            var in = new DataInputStream(request(socket, UPGRADE));
            socket.getOutputStream().write(new byte[] {(byte) FINAL_TEXT, (byte) 0x82, 0, 0, 0, 0, '{', '}'});
            for (int type = in.readUnsignedByte(); type != FINAL_CLOSE; type = in.readUnsignedByte()) {
                assertThat(type).as("first byte of a frame, seed %d", seed).isEqualTo(FINAL_TEXT);
                frames.add(new String(in.readNBytes(frameLength(in)), StandardCharsets.UTF_8));
            }
        }
        assertAllMessages(frames);
    }

    private static int frameLength(DataInputStream in) throws IOException {
        int length = in.readUnsignedByte();
        return length < 126 ? length : length == 126 ? in.readUnsignedShort() : Math.toIntExact(in.readLong());
    }

    private void assertAllMessages(List<String> lines) throws IOException {
        assertThat(lines.size()).as("seed %d", seed).isEqualTo(messages.size() + 1);
        for (int i = 0; i < messages.size(); i++) {
            String line = lines.get(i);
            WatchResponse.Builder parsed = WatchResponse.newBuilder();
            JsonFormat.parser().merge(line.substring(RESULT.length(), line.length() - 1), parsed);
            assertThat(parsed.build()).as("message %d, seed %d", i, seed).isEqualTo(messages.get(i));
        }
        assertThat(lines.getLast()).isEqualTo(ERROR);
    }

    private void addWholeMessages(int count) {
        ByteBuf framed = Unpooled.buffer();
        for (int i = 0; i < count; i++) {
            WatchResponse message = message(random.nextInt(3));
            framed.writeByte(0).writeInt(message.getSerializedSize()).writeBytes(message.toByteArray());
        }
        steps.add(call -> call.send(framed, count));
    }

    private void addMessageInParts() {
        WatchResponse message = message(1 + random.nextInt(5));
        byte[] head = message.toBuilder().clearEvents().build().toByteArray();
        List<byte[]> events = message.getEventsList().stream()
                .map(event ->
                        WatchResponse.newBuilder().addEvents(event).build().toByteArray())
                .toList();
        steps.add(call -> {
            Consumer<ByteBuf> meter = call.newMeter();
            if (meter != null) {
                Stream.concat(events.stream(), Stream.of(head))
                        .map(Unpooled::wrappedBuffer)
                        .forEach(meter);
            }
            call.sendPart(
                    Unpooled.buffer()
                            .writeByte(0)
                            .writeInt(message.getSerializedSize())
                            .writeBytes(head),
                    true);
        });
        events.forEach(event -> steps.add(call -> call.sendPart(Unpooled.copiedBuffer(event), false)));
    }

    private WatchResponse message(int events) {
        WatchResponse.Builder message = WatchResponse.newBuilder();
        if (random.nextBoolean()) {
            message.setHeader(ResponseHeader.newBuilder().setRevision(number())).setWatchId(number());
            message.setCancelReason("\"\n\u00e9".repeat(random.nextInt(3)));
        }
        for (int i = 0; i < events; i++) {
            message.addEvents(Event.newBuilder()
                    .setTypeValue(random.nextInt(2))
                    .setKv(KeyValue.newBuilder().setLease(number()).setValue(value())));
        }
        messages.add(message.build());
        return messages.getLast();
    }

    private long number() {
        return random.nextLong() >> random.nextInt(64);
    }

    private ByteString value() {
        int size = switch (random.nextInt(8)) {
            case 0 -> JsonResponseWriter.BATCH_BYTES - random.nextInt(60);
            case 1 -> random.nextInt(3 * JsonResponseWriter.BATCH_BYTES);
            default -> random.nextInt(100);
        };
        return ByteString.copyFrom(new byte[size]);
    }

    private int port() {
        return ((InetSocketAddress) server.addresses().getFirst()).getPort();
    }

    /** Sends a request and returns the body of its response. */
    private static InputStream post(Socket socket, String version) throws IOException {
        return request(socket, "POST /v3/watch " + version + "\r\nhost: x\r\ncontent-length: 2\r\n\r\n{}");
    }

    private static InputStream request(Socket socket, String request) throws IOException {
        socket.setSoTimeout(60_000);
        socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
        InputStream in = new BufferedInputStream(socket.getInputStream());
        String header;
        do {
            header = line(in);
        } while (!header.isEmpty());
        return in;
    }

    private static int chunkSize(InputStream in) throws IOException {
        return Integer.parseInt(line(in), 16);
    }

    private static String line(InputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            assertThat(next).as("the connection is open").isNotNegative();
            line.append((char) next);
        }
        return line.substring(0, line.length() - 1);
    }

    /** Runs the steps while the call is writable. */
    private final class Sender implements RawCall.Listener {
        private final RawCall call;
        private final ArrayDeque<Consumer<RawCall>> remaining = new ArrayDeque<>(steps);

        Sender(RawCall call) {
            this.call = call;
        }

        @Override
        public void onMessage(ByteBuf message) {
            onWritable();
        }

        @Override
        public void onWritable() {
            while (!remaining.isEmpty() && call.isWritable()) {
                remaining.remove().accept(call);
            }
        }

        @Override
        public void onHalfClose() {}

        @Override
        public void onCancel(Status status) {}
    }
}
