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
import org.junit.jupiter.api.extension.ExtendWith;

/** Calls over WebSockets, with the JDK's client. */
@ExtendWith(LeakCheck.class)
class WebSocketTest {

    private final LinkedBlockingQueue<String> heard = new LinkedBlockingQueue<>();
    private final LinkedBlockingQueue<String> served = new LinkedBlockingQueue<>();
    private final TestPort port = TestPort.open(builder -> builder.http(this::handle));
    private final HttpClient client = HttpClient.newHttpClient();

    @AfterEach
    void close() throws Exception {
        client.shutdownNow();
        port.close();
    }

    private void handle(HttpExchange exchange) {
        if (exchange.wantsWebSocket() && exchange.path().equals("/echo")) {
            exchange.open(Echo::new);
        } else {
            exchange.respond(404, "text/plain", new byte[0], Map.of());
        }
    }

    /** Sends back what comes; an empty message ends it. */
    private final class Echo implements HttpCall.Listener {
        private final HttpCall call;

        Echo(HttpCall call) {
            this.call = call;
            call.read();
        }

        @Override
        public void onBody(ByteBuf piece) {
            String text = piece.toString(StandardCharsets.UTF_8);
            call.send(Unpooled.wrappedBuffer(ByteBufUtil.getBytes(piece)));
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
            served.add("closed");
        }

        @Override
        public void onWritable() {}
    }

    /** Puts whole messages together. */
    private final class Ear implements WebSocket.Listener {
        private final StringBuilder message = new StringBuilder();

        @Override
        public @Nullable CompletionStage<?> onText(WebSocket socket, CharSequence text, boolean last) {
            message.append(text);
            if (last) {
                heard.add(message.toString());
                message.setLength(0);
            }
            socket.request(1);
            return null;
        }

        @Override
        public @Nullable CompletionStage<?> onPong(WebSocket socket, ByteBuffer message) {
            heard.add("pong");
            socket.request(1);
            return null;
        }

        @Override
        public @Nullable CompletionStage<?> onClose(WebSocket socket, int code, String reason) {
            heard.add("closed " + code);
            return null;
        }
    }

    private WebSocket connect(String path) throws Exception {
        return client.newWebSocketBuilder()
                .subprotocols("first", "second")
                .buildAsync(URI.create("ws://127.0.0.1:" + port.address().getPort() + path), new Ear())
                .get(60, TimeUnit.SECONDS);
    }

    private @Nullable String heard() throws InterruptedException {
        return heard.poll(60, TimeUnit.SECONDS);
    }

    @Test
    void each_line_of_an_answer_is_a_message() throws Exception {
        WebSocket socket = connect("/echo");
        assertThat(socket.getSubprotocol()).isEqualTo("first");
        socket.sendText("one\ntwo\nthr", true).get(60, TimeUnit.SECONDS);
        assertThat(heard()).isEqualTo("one");
        assertThat(heard()).isEqualTo("two");
        socket.sendText("ee\n", true).get(60, TimeUnit.SECONDS);
        assertThat(heard()).isEqualTo("three");
        socket.sendPing(ByteBuffer.allocate(1)).get(60, TimeUnit.SECONDS);
        assertThat(heard()).isEqualTo("pong");
        String large = "x".repeat(1_000_000);
        socket.sendText(large + "\n", true).get(60, TimeUnit.SECONDS);
        assertThat(heard()).isEqualTo(large);
        socket.sendText("bye", true).get(60, TimeUnit.SECONDS);
        assertThat(heard()).as("the last line needs no end").isEqualTo("bye");
        assertThat(heard()).isEqualTo("closed 1000");
    }

    @Test
    void the_handler_hears_that_the_client_has_gone() throws Exception {
        connect("/echo").sendClose(WebSocket.NORMAL_CLOSURE, "").get(60, TimeUnit.SECONDS);
        assertThat(served.poll(60, TimeUnit.SECONDS)).isEqualTo("closed");
        assertThat(heard()).isEqualTo("closed 1000");
        connect("/echo").abort();
        assertThat(served.poll(60, TimeUnit.SECONDS)).isEqualTo("closed");
    }

    @Test
    void whoever_serves_no_sockets_there_answers_as_usual() {
        assertThatThrownBy(() -> connect("/elsewhere"))
                .cause()
                .isInstanceOfSatisfying(
                        WebSocketHandshakeException.class,
                        refused ->
                                assertThat(refused.getResponse().statusCode()).isEqualTo(404));
    }
}
