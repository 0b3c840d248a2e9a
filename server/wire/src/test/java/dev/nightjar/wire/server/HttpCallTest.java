/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.H2Client;
import dev.nightjar.wire.testing.Limits;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests streamed requests and responses over HTTP/1.1 and HTTP/2. */
class HttpCallTest {

    private static final int QUEUE_BYTES = 100_000;
    private static final int CHUNK_BYTES = 10_000;
    private static final int LONG_RESPONSE_BYTES = 20_000_000;

    private final LinkedBlockingQueue<String> events = new LinkedBlockingQueue<>();
    private final LinkedBlockingQueue<HttpCall> calls = new LinkedBlockingQueue<>();
    private final AtomicInteger startedCalls = new AtomicInteger();
    private final TestServer port = TestServer.open(
            builder -> builder.http(this::handle).limits(Limits.with(limits -> limits.streamQueueBytes(QUEUE_BYTES))));

    @AfterEach
    void close() throws Exception {
        port.close();
    }

    private void handle(HttpExchange exchange) {
        startedCalls.incrementAndGet();
        exchange.open(call -> {
            calls.add(call);
            return switch (exchange.path()) {
                case "/echo" -> new Echo(call);
                case "/long" -> new LongResponse(call);
                default -> new Recorder();
            };
        });
    }

    /** Records events. */
    private class Recorder implements HttpCall.Listener {
        @Override
        public void onBody(ByteBuf content) {
            events.add("body " + content.toString(StandardCharsets.US_ASCII));
        }

        @Override
        public void onEnd() {
            events.add("end");
        }

        @Override
        public void onInputFailed(Status status) {
            events.add("input failed");
        }

        @Override
        public void onClosed() {
            events.add("closed");
        }

        @Override
        public void onWritable() {
            events.add("writable");
        }
    }

    /** Echoes request content as it arrives. */
    private final class Echo extends Recorder {
        private final HttpCall call;

        Echo(HttpCall call) {
            this.call = call;
            call.read();
        }

        @Override
        public void onBody(ByteBuf content) {
            if (startedCalls.getAndSet(0) != 0) {
                call.sendHeaders(200, "text/plain", Map.of());
            }
            call.send(Unpooled.wrappedBuffer(ByteBufUtil.getBytes(content)));
            call.read();
        }

        @Override
        public void onEnd() {
            call.end();
        }
    }

    /** Sends a long response, respecting writability. */
    private final class LongResponse extends Recorder {
        private final HttpCall call;
        private int sentBytes;

        LongResponse(HttpCall call) {
            this.call = call;
            call.eventLoop().execute(() -> {
                call.sendHeaders(200, "text/plain", Map.of());
                onWritable();
            });
            call.read();
        }

        @Override
        public void onWritable() {
            while (call.isWritable() && sentBytes < LONG_RESPONSE_BYTES) {
                call.send(call.buffer(CHUNK_BYTES).writeZero(CHUNK_BYTES));
                sentBytes += CHUNK_BYTES;
            }
            if (sentBytes == LONG_RESPONSE_BYTES) {
                call.end();
            }
        }
    }

    private Socket connect() throws IOException {
        var socket = new Socket(port.address().getAddress(), port.address().getPort());
        socket.setSoTimeout(60_000);
        return socket;
    }

    private static void send(Socket socket, String text) throws IOException {
        socket.getOutputStream().write(text.getBytes(StandardCharsets.US_ASCII));
    }

    private static String line(InputStream in) throws IOException {
        var line = new StringBuilder();
        for (int c = in.read(); c != '\n' && c >= 0; c = in.read()) {
            line.append((char) c);
        }
        return line.toString().trim();
    }

    private static String status(InputStream in) throws IOException {
        String status = line(in);
        while (!line(in).isEmpty()) {
            // skip the headers
        }
        return status;
    }

    private static String chunk(InputStream in) throws IOException {
        byte[] bytes = in.readNBytes(Integer.parseInt(line(in), 16));
        assertThat(line(in)).isEmpty();
        return Bytes.text(bytes);
    }

    private @Nullable String event() throws InterruptedException {
        return events.poll(60, TimeUnit.SECONDS);
    }

    private HttpCall call() throws InterruptedException {
        HttpCall call = calls.poll(60, TimeUnit.SECONDS);
        assertThat(call).isNotNull();
        return call;
    }

    private H2Client request(String path, boolean end) throws IOException {
        var headers = new DefaultHttp2Headers()
                .method("POST")
                .scheme("http")
                .authority("test")
                .path(path);
        return port.rawClient().sendPreface().headers(1, headers, end);
    }

    @Test
    void http1_response_starts_before_the_request_ends() throws Exception {
        try (Socket socket = connect()) {
            InputStream in = socket.getInputStream();
            send(socket, "POST /echo HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n");
            assertThat(status(in)).isEqualTo("HTTP/1.1 200 OK");
            assertThat(chunk(in)).isEqualTo("a");
            send(socket, "2\r\nbc\r\n");
            assertThat(chunk(in)).isEqualTo("bc");
            send(socket, "0\r\n\r\n");
            assertThat(chunk(in)).isEmpty();
        }
    }

    @Test
    void http2_response_starts_before_the_request_ends() throws Exception {
        H2Client client = request("/echo", false).data(1, Bytes.of("a"), false);
        assertThat(client.await(H2Client.HEADERS).headers()).containsEntry(":status", "200");
        assertThat(client.await(H2Client.DATA).payload()).isEqualTo(Bytes.of("a"));
        client.data(1, Bytes.of("bc"), true);
        assertThat(client.await(H2Client.DATA).payload()).isEqualTo(Bytes.of("bc"));
        assertThat(client.await(H2Client.DATA).has(H2Client.END_STREAM)).isTrue();
    }

    @Test
    void http1_slow_reader_applies_backpressure_without_losing_data() throws Exception {
        try (Socket socket = connect()) {
            var in = new DataInputStream(socket.getInputStream());
            send(socket, "GET /long HTTP/1.0\r\nhost: x\r\n\r\n");
            assertThat(status(in)).isEqualTo("HTTP/1.0 200 OK");
            assertBackpressure(call());
            in.skipNBytes(LONG_RESPONSE_BYTES);
            assertThat(in.read()).as("an HTTP/1.0 body ends at EOF").isNegative();
        }
    }

    @Test
    void http2_slow_reader_applies_backpressure() throws Exception {
        H2Client client = request("/long", true);
        client.await(H2Client.DATA);
        assertBackpressure(call());
        client.windowUpdate(0, 1 << 30).windowUpdate(1, 1 << 30);
        assertThat(client.readResponse(1).body()).hasSizeGreaterThan(LONG_RESPONSE_BYTES - CHUNK_BYTES * 2);
    }

    private static void assertBackpressure(HttpCall call) throws Exception {
        boolean writable = true;
        while (writable) { // until the socket and the queue are full
            writable = call.eventLoop().submit(call::isWritable).get(60, TimeUnit.SECONDS);
        }
        assertThat(call.eventLoop().submit(call::queuedBytes).get(60, TimeUnit.SECONDS))
                .isBetween(1L, (long) QUEUE_BYTES + CHUNK_BYTES);
    }

    @Test
    void pipelined_request_waits_until_the_previous_response_is_read() throws Exception {
        try (Socket socket = connect()) {
            var in = new DataInputStream(socket.getInputStream());
            for (int i = 0; i < 100; i++) {
                send(socket, "GET /long HTTP/1.1\r\nhost: x\r\n\r\n");
            }
            assertThat(status(in)).isEqualTo("HTTP/1.1 200 OK");
            assertBackpressure(call());
            assertThat(startedCalls).hasValue(1);
            while (!chunk(in).isEmpty()) {
                // skip the first response
            }
            assertThat(status(in)).isEqualTo("HTTP/1.1 200 OK");
            assertThat(startedCalls).hasValue(2);
        }
    }

    @Test
    void http1_content_is_delivered_only_on_read() throws Exception {
        try (Socket socket = connect()) {
            send(
                    socket,
                    "POST /record HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n");
            HttpCall call = call();
            call.eventLoop().submit(call::read).get();
            assertThat(event()).isEqualTo("body a");
            assertThat(call.eventLoop().submit(() -> events.poll()).get()).isNull();
            call.eventLoop().submit(call::read).get();
            assertThat(event()).isEqualTo("body b");
            call.eventLoop().submit(call::read).get();
            assertThat(event()).isEqualTo("end");
        }
    }

    @Test
    void http2_window_is_refilled_only_on_read() throws Exception {
        H2Client client = request("/record", false);
        client.sync(); // receives the server's window size
        for (int i = 0; i < 3; i++) {
            client.data(1, new byte[H2Client.MAX_FRAME], false);
        }
        assertThat(client.sync()).noneMatch(frame -> frame.type() == H2Client.WINDOW_UPDATE && frame.stream() == 1);
        HttpCall call = call();
        call.eventLoop().submit(call::read).get();
        assertThat(event()).hasSize("body ".length() + 3 * H2Client.MAX_FRAME);
        H2Client.Frame window = client.await(H2Client.WINDOW_UPDATE);
        while (window.stream() != 1) {
            window = client.await(H2Client.WINDOW_UPDATE);
        }
        assertThat(window.intAt(0)).isEqualTo(3 * H2Client.MAX_FRAME);
    }

    @Test
    void disconnect_notifies_the_listener() throws Exception {
        try (Socket socket = connect()) {
            send(socket, "GET /record HTTP/1.1\r\nhost: x\r\n\r\n");
            HttpCall call = call();
            call.eventLoop().submit(call::read).get();
            assertThat(event()).isEqualTo("end");
        }
        assertThat(event()).isEqualTo("input failed");
        assertThat(event()).isEqualTo("closed");

        request("/record", false).reset(1);
        assertThat(event()).isEqualTo("closed");
    }

    @Test
    void aborted_response_is_visibly_incomplete() throws Exception {
        try (Socket socket = connect()) {
            InputStream in = socket.getInputStream();
            send(socket, "GET /record HTTP/1.1\r\nhost: x\r\n\r\n");
            abortMidResponse(call());
            assertThat(status(in)).isEqualTo("HTTP/1.1 200 OK");
            assertThat(chunk(in)).isEqualTo("half");
            assertThat(in.read()).isNegative();
        }
        H2Client client = request("/record", true);
        abortMidResponse(call());
        assertThatThrownBy(() -> client.readResponse(1)).hasMessageContaining("was reset");
        assertThat(events).as("abort does not notify the listener").doesNotContain("closed");
    }

    private static void abortMidResponse(HttpCall call) throws Exception {
        call.eventLoop()
                .submit(() -> {
                    call.sendHeaders(200, "text/plain", Map.of());
                    call.send(Unpooled.wrappedBuffer(Bytes.of("half")));
                })
                .get();
        call.eventLoop().submit(call::abort).get();
    }
}
