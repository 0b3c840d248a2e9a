/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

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
import org.junit.jupiter.api.extension.ExtendWith;

/** Requests that come and are answered piece by piece, over HTTP/1.1 and HTTP/2. */
@ExtendWith(LeakCheck.class)
class HttpCallTest {

    private static final int QUEUE_BYTES = 100_000;
    private static final int PIECE_BYTES = 10_000;
    private static final int LONG_ANSWER_BYTES = 20_000_000;

    private final LinkedBlockingQueue<String> events = new LinkedBlockingQueue<>();
    private final LinkedBlockingQueue<HttpCall> calls = new LinkedBlockingQueue<>();
    private final AtomicInteger begun = new AtomicInteger();
    private final TestPort port = TestPort.open(
            builder -> builder.http(this::handle).limits(Limits.with(limits -> limits.streamQueueBytes(QUEUE_BYTES))));

    @AfterEach
    void close() throws Exception {
        port.close();
    }

    private void handle(HttpExchange exchange) {
        begun.incrementAndGet();
        exchange.open(call -> {
            calls.add(call);
            return switch (exchange.path()) {
                case "/echo" -> new Echo(call);
                case "/long" -> new LongAnswer(call);
                default -> new Recorder();
            };
        });
    }

    /** Notes what happens and does nothing. */
    private class Recorder implements HttpCall.Listener {
        @Override
        public void onBody(ByteBuf piece) {
            events.add("body " + piece.toString(StandardCharsets.US_ASCII));
        }

        @Override
        public void onEnd() {
            events.add("end");
        }

        @Override
        public void onInputFailed(Status status) {
            events.add("malformed");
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

    /** Sends back what comes, at once. */
    private final class Echo extends Recorder {
        private final HttpCall call;

        Echo(HttpCall call) {
            this.call = call;
            call.read();
        }

        @Override
        public void onBody(ByteBuf piece) {
            if (begun.getAndSet(0) != 0) {
                call.begin(200, "text/plain", Map.of());
            }
            call.send(Unpooled.wrappedBuffer(ByteBufUtil.getBytes(piece)));
            call.read();
        }

        @Override
        public void onEnd() {
            call.end();
        }
    }

    /** Sends as much as the call takes, up to the end. */
    private final class LongAnswer extends Recorder {
        private final HttpCall call;
        private int sentBytes;

        LongAnswer(HttpCall call) {
            this.call = call;
            call.loop().execute(() -> {
                call.begin(200, "text/plain", Map.of());
                onWritable();
            });
            call.read();
        }

        @Override
        public void onWritable() {
            while (call.isWritable() && sentBytes < LONG_ANSWER_BYTES) {
                call.send(call.buffer(PIECE_BYTES).writeZero(PIECE_BYTES));
                sentBytes += PIECE_BYTES;
            }
            if (sentBytes == LONG_ANSWER_BYTES) {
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
            // headers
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
        return port.raw().greet().headers(1, headers, end);
    }

    @Test
    void an_answer_begins_while_the_request_still_comes() throws Exception {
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
    void an_answer_begins_while_the_request_still_comes_over_http2() throws Exception {
        H2Client client = request("/echo", false).data(1, Bytes.of("a"), false);
        assertThat(client.await(H2Client.HEADERS).headers()).containsEntry(":status", "200");
        assertThat(client.await(H2Client.DATA).payload()).isEqualTo(Bytes.of("a"));
        client.data(1, Bytes.of("bc"), true);
        assertThat(client.await(H2Client.DATA).payload()).isEqualTo(Bytes.of("bc"));
        assertThat(client.await(H2Client.DATA).has(H2Client.END_STREAM)).isTrue();
    }

    @Test
    void a_client_that_does_not_read_holds_the_answer_back_and_loses_nothing() throws Exception {
        try (Socket socket = connect()) {
            var in = new DataInputStream(socket.getInputStream());
            send(socket, "GET /long HTTP/1.0\r\nhost: x\r\n\r\n");
            assertThat(status(in)).isEqualTo("HTTP/1.1 200 OK");
            assertIsHeldBack(call());
            in.skipNBytes(LONG_ANSWER_BYTES);
            assertThat(in.read())
                    .as("an old client is told of the end by that of the connection")
                    .isNegative();
        }
    }

    @Test
    void a_client_that_does_not_read_holds_the_answer_back_over_http2() throws Exception {
        H2Client client = request("/long", true);
        client.await(H2Client.DATA);
        assertIsHeldBack(call());
        client.window(0, 1 << 30).window(1, 1 << 30);
        assertThat(client.answer(1).body()).hasSizeGreaterThan(LONG_ANSWER_BYTES - PIECE_BYTES * 2);
    }

    private static void assertIsHeldBack(HttpCall call) throws Exception {
        boolean writable = true;
        while (writable) { // until socket and queue are full
            writable = call.loop().submit(call::isWritable).get(60, TimeUnit.SECONDS);
        }
        assertThat(call.loop().submit(call::queuedBytes).get(60, TimeUnit.SECONDS))
                .isBetween(1L, (long) QUEUE_BYTES + PIECE_BYTES);
    }

    @Test
    void a_request_waits_until_the_client_has_read_the_answer_before() throws Exception {
        try (Socket socket = connect()) {
            var in = new DataInputStream(socket.getInputStream());
            for (int i = 0; i < 100; i++) {
                send(socket, "GET /long HTTP/1.1\r\nhost: x\r\n\r\n");
            }
            assertThat(status(in)).isEqualTo("HTTP/1.1 200 OK");
            assertIsHeldBack(call());
            assertThat(begun).hasValue(1);
            while (!chunk(in).isEmpty()) {
                // to the end of the first
            }
            assertThat(status(in)).isEqualTo("HTTP/1.1 200 OK");
            assertThat(begun).hasValue(2);
        }
    }

    @Test
    void a_request_comes_only_as_it_is_asked_for() throws Exception {
        try (Socket socket = connect()) {
            send(
                    socket,
                    "POST /note HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n");
            HttpCall call = call();
            call.loop().submit(call::read).get();
            assertThat(event()).isEqualTo("body a");
            assertThat(call.loop().submit(() -> events.poll()).get()).isNull();
            call.loop().submit(call::read).get();
            assertThat(event()).isEqualTo("body b");
            call.loop().submit(call::read).get();
            assertThat(event()).isEqualTo("end");
        }
    }

    @Test
    void the_window_of_an_http2_request_opens_only_as_it_is_asked_for() throws Exception {
        H2Client client = request("/note", false);
        client.settle(); // knows how large the window is, then
        for (int i = 0; i < 40; i++) {
            client.data(1, new byte[H2Client.MAX_FRAME], false);
        }
        assertThat(client.settle()).noneMatch(frame -> frame.type() == H2Client.WINDOW_UPDATE && frame.stream() == 1);
        HttpCall call = call();
        call.loop().submit(call::read).get();
        assertThat(event()).hasSize("body ".length() + 40 * H2Client.MAX_FRAME);
        H2Client.Frame window = client.await(H2Client.WINDOW_UPDATE);
        while (window.stream() != 1) {
            window = client.await(H2Client.WINDOW_UPDATE);
        }
        assertThat(window.intAt(0)).isEqualTo(40 * H2Client.MAX_FRAME);
    }

    @Test
    void the_handler_hears_that_the_client_has_gone() throws Exception {
        try (Socket socket = connect()) {
            send(socket, "GET /note HTTP/1.1\r\nhost: x\r\n\r\n");
            HttpCall call = call();
            call.loop().submit(call::read).get();
            assertThat(event()).isEqualTo("end");
        }
        assertThat(event()).isEqualTo("closed");

        request("/note", false).reset(1);
        assertThat(event()).isEqualTo("closed");
    }

    @Test
    void an_answer_that_is_given_up_does_not_look_whole() throws Exception {
        try (Socket socket = connect()) {
            InputStream in = socket.getInputStream();
            send(socket, "GET /note HTTP/1.1\r\nhost: x\r\n\r\n");
            giveUpInTheMiddle(call());
            assertThat(status(in)).isEqualTo("HTTP/1.1 200 OK");
            assertThat(chunk(in)).isEqualTo("half");
            assertThat(in.read()).isNegative();
        }
        H2Client client = request("/note", true);
        giveUpInTheMiddle(call());
        assertThatThrownBy(() -> client.answer(1)).hasMessageContaining("was reset");
        assertThat(events).as("who gives up knows").doesNotContain("closed");
    }

    private static void giveUpInTheMiddle(HttpCall call) throws Exception {
        call.loop()
                .submit(() -> {
                    call.begin(200, "text/plain", Map.of());
                    call.send(Unpooled.wrappedBuffer(Bytes.of("half")));
                })
                .get();
        call.loop().submit(call::abort).get();
    }
}
