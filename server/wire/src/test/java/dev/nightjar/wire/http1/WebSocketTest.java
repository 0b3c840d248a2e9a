/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http1;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.server.TestServer;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.DataInputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.net.http.WebSocketHandshakeException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests WebSocket calls with the JDK client. */
class WebSocketTest {

    private final LinkedBlockingQueue<String> received = new LinkedBlockingQueue<>();
    private final LinkedBlockingQueue<String> serverEvents = new LinkedBlockingQueue<>();
    private final TestServer port = TestServer.open(builder -> builder.http(this::handle));
    private final HttpClient client = HttpClient.newHttpClient();

    @AfterEach
    void close() throws Exception {
        client.shutdownNow();
        port.close();
    }

    private void handle(HttpExchange exchange) {
        if (exchange.isWebSocketUpgrade() && exchange.path().equals("/echo")) {
            exchange.open(Echo::new);
        } else {
            exchange.respond(404, "text/plain", new byte[0], Map.of());
        }
    }

    /** Echoes each message, and ends the call on "bye". "half" begins a line that has five more bytes. */
    private final class Echo implements HttpCall.Listener {
        private final HttpCall call;

        Echo(HttpCall call) {
            this.call = call;
            call.read();
        }

        @Override
        public void onBody(ByteBuf content) {
            String text = content.toString(StandardCharsets.UTF_8);
            ByteBuf copy = Unpooled.wrappedBuffer(ByteBufUtil.getBytes(content));
            if (text.equals("half")) {
                call.sendLines(copy, "done\n".length());
            } else {
                call.send(copy);
            }
            if (text.equals("bye")) {
                call.end();
            } else {
                call.read();
            }
        }

        @Override
        public void onEnd() {}

        @Override
        public void onInputFailed(Status status) {}

        @Override
        public void onClosed() {
            serverEvents.add("closed");
        }

        @Override
        public void onWritable() {}
    }

    /** Records complete messages and control frames. */
    private final class RecordingListener implements WebSocket.Listener {
        private final StringBuilder message = new StringBuilder();

        @Override
        public @Nullable CompletionStage<?> onText(WebSocket socket, CharSequence text, boolean last) {
            message.append(text);
            if (last) {
                received.add(message.toString());
                message.setLength(0);
            }
            socket.request(1);
            return null;
        }

        @Override
        public @Nullable CompletionStage<?> onPong(WebSocket socket, ByteBuffer message) {
            received.add("pong");
            socket.request(1);
            return null;
        }

        @Override
        public @Nullable CompletionStage<?> onClose(WebSocket socket, int code, String reason) {
            received.add("closed " + code);
            return null;
        }
    }

    private WebSocket connect(String path) throws Exception {
        return connect(port, path);
    }

    private WebSocket connect(TestServer server, String path) throws Exception {
        return client.newWebSocketBuilder()
                .subprotocols("first", "second")
                .buildAsync(URI.create("ws://127.0.0.1:" + server.address().getPort() + path), new RecordingListener())
                .get(60, TimeUnit.SECONDS);
    }

    private @Nullable String received() throws InterruptedException {
        return received.poll(60, TimeUnit.SECONDS);
    }

    @Test
    void each_response_line_is_one_message() throws Exception {
        WebSocket socket = connect("/echo");
        assertThat(socket.getSubprotocol()).isEqualTo("first");
        socket.sendText("one\ntwo\nthr", true).get(60, TimeUnit.SECONDS);
        assertThat(received()).isEqualTo("one");
        assertThat(received()).isEqualTo("two");
        socket.sendText("ee\n", true).get(60, TimeUnit.SECONDS);
        assertThat(received()).isEqualTo("three");
        socket.sendPing(ByteBuffer.allocate(1)).get(60, TimeUnit.SECONDS);
        assertThat(received()).isEqualTo("pong");
        String large = "x".repeat(1_000_000);
        socket.sendText(large + "\n", true).get(60, TimeUnit.SECONDS);
        assertThat(received()).isEqualTo(large);
        socket.sendText("bye", true).get(60, TimeUnit.SECONDS);
        assertThat(received()).as("the last line needs no line break").isEqualTo("bye");
        assertThat(received()).isEqualTo("closed 1000");
    }

    @Test
    void pong_waits_for_the_end_of_a_frame() throws Exception {
        WebSocket socket = connect("/echo");
        socket.sendText("half", true).get(60, TimeUnit.SECONDS);
        socket.sendPing(ByteBuffer.allocate(1)).get(60, TimeUnit.SECONDS);
        socket.sendText("done\n", true).get(60, TimeUnit.SECONDS);
        assertThat(received()).isEqualTo("halfdone");
        assertThat(received()).isEqualTo("pong");
    }

    /** Uses a plain socket, because the JDK client can miss the end of a stream that directly follows part of a frame. */
    @Test
    void close_inside_a_frame_cuts_the_connection() throws Exception {
        try (Socket socket =
                new Socket(port.address().getAddress(), port.address().getPort())) {
            socket.setSoTimeout(60_000);
            InputStream in = socket.getInputStream();
            OutputStream out = socket.getOutputStream();
            out.write("""
                    GET /echo HTTP/1.1\r
                    Host: localhost\r
                    Connection: Upgrade\r
                    Upgrade: websocket\r
                    Sec-WebSocket-Version: 13\r
                    Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r
                    \r
                    """.getBytes(StandardCharsets.US_ASCII));
            for (String head = ""; !head.endsWith("\r\n\r\n"); ) {
                head += (char) new DataInputStream(in).readUnsignedByte();
            }

            out.write(new byte[] {(byte) 0x81, (byte) 0x84, 0, 0, 0, 0, 'h', 'a', 'l', 'f'}); // text, masked with zeros
            assertThat(in.readNBytes(6)).containsExactly(0x81, 8, 'h', 'a', 'l', 'f');
            out.write(new byte[] {(byte) 0x88, (byte) 0x80, 0, 0, 0, 0}); // close

            assertThat(in.readAllBytes()).isEmpty();
        }
    }

    @Test
    void largest_message_limit_does_not_overflow() throws Exception {
        WireLimits defaults = WireLimits.defaults();
        var limits = new WireLimits(
                Integer.MAX_VALUE,
                defaults.maxHeaderListBytes(),
                defaults.maxConcurrentStreams(),
                defaults.keepaliveMinTime(),
                defaults.keepaliveInterval(),
                defaults.keepaliveTimeout(),
                defaults.streamQueueBytes());
        try (TestServer large =
                TestServer.open(builder -> builder.limits(limits).http(this::handle))) {
            connect(large, "/echo").sendText("one\n", true).get(60, TimeUnit.SECONDS);
            assertThat(received()).isEqualTo("one");
        }
    }

    @Test
    void disconnect_notifies_the_listener() throws Exception {
        connect("/echo").sendClose(WebSocket.NORMAL_CLOSURE, "").get(60, TimeUnit.SECONDS);
        assertThat(serverEvents.poll(60, TimeUnit.SECONDS)).isEqualTo("closed");
        assertThat(received()).isEqualTo("closed 1000");
        connect("/echo").abort();
        assertThat(serverEvents.poll(60, TimeUnit.SECONDS)).isEqualTo("closed");
    }

    @Test
    void handler_can_respond_instead_of_upgrading() {
        assertThatThrownBy(() -> connect("/elsewhere"))
                .cause()
                .isInstanceOfSatisfying(
                        WebSocketHandshakeException.class,
                        failure ->
                                assertThat(failure.getResponse().statusCode()).isEqualTo(404));
    }
}
