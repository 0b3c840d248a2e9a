/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.H2Client;
import dev.nightjar.wire.testing.Limits;
import dev.nightjar.wire.testing.Tunings;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests plain HTTP requests over HTTP/1.1 and HTTP/2. */
class HttpExchangeTest {

    private final LinkedBlockingQueue<HttpExchange> pendingExchanges = new LinkedBlockingQueue<>();
    private final AtomicReference<@Nullable TextClient> other = new AtomicReference<>();
    private final AtomicInteger sequence = new AtomicInteger();
    private final TestServer port = TestServer.open(
            builder -> builder.http(this::handle).limits(Limits.with(limits -> limits.maxMessageBytes(10_000))));

    @AfterEach
    void close() throws Exception {
        port.close();
    }

    private void handle(HttpExchange exchange) {
        switch (exchange.path()) {
            case "/later" -> pendingExchanges.add(exchange);
            case "/sequence" -> sequence(exchange);
            case "/throw" -> throw new IllegalStateException("expected by the test");
            case "/static" -> exchange.respond(200, "text/plain", Bytes.of("static"), Map.of());
            default -> exchange.open(call -> new Echo(exchange, call));
        }
    }

    /** Responds with the request's sequence number. The first request triggers one from another client. */
    private void sequence(HttpExchange exchange) {
        TextClient next = other.getAndSet(null);
        if (next != null) {
            next.send("GET /sequence HTTP/1.1\r\nhost: x\r\n\r\n");
        }
        exchange.respond(200, "text/plain", Bytes.of("" + sequence.getAndIncrement()), Map.of());
    }

    /** Responds with a description of the whole request. */
    private static final class Echo implements HttpCall.Listener {
        private final HttpExchange exchange;
        private final HttpCall call;
        private final ByteArrayOutputStream body = new ByteArrayOutputStream();

        Echo(HttpExchange exchange, HttpCall call) {
            this.exchange = exchange;
            this.call = call;
            call.read();
        }

        @Override
        public void onBody(ByteBuf content) {
            body.writeBytes(ByteBufUtil.getBytes(content));
            call.read();
        }

        @Override
        public void onEnd() {
            String text = exchange.method() + " " + exchange.path() + " " + exchange.query() + " "
                    + exchange.header("X-Test") + " " + body;
            call.sendHeaders(200, "text/plain", Map.of("X-Response", "yes", "content-length", "" + text.length()));
            call.send(Unpooled.wrappedBuffer(Bytes.of(text)));
            call.end();
        }

        @Override
        public void onInputFailed(Status status) {}

        @Override
        public void onClosed() {}

        @Override
        public void onWritable() {}
    }

    /** An HTTP/1.1 client that sends raw text. */
    private static final class TextClient implements AutoCloseable {
        private final Socket socket;
        private final InputStream in;

        TextClient(InetSocketAddress address) throws IOException {
            socket = new Socket(address.getAddress(), address.getPort());
            socket.setSoTimeout(20_000);
            in = new BufferedInputStream(socket.getInputStream());
        }

        TextClient send(String... parts) {
            try {
                socket.getOutputStream().write(String.join("", parts).getBytes(StandardCharsets.ISO_8859_1));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            return this;
        }

        String line() throws IOException {
            var line = new StringBuilder();
            for (int c = in.read(); c != '\n' && c >= 0; c = in.read()) {
                line.append((char) c);
            }
            return line.toString().trim();
        }

        /** Returns the status line and the body of the next response. */
        String response(boolean withBody) throws IOException {
            String status = line();
            int length = 0;
            for (String line = line(); !line.isEmpty(); line = line()) {
                if (line.toLowerCase(Locale.ROOT).startsWith("content-length:")) {
                    length = Integer.parseInt(line.substring(15).trim());
                }
            }
            byte[] body = withBody ? in.readNBytes(length) : new byte[0];
            return status + "|" + Bytes.text(body);
        }

        boolean isEof() throws IOException {
            return in.read() < 0;
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }

    private TextClient text() throws IOException {
        return new TextClient(port.address());
    }

    private HttpResponse<String> send(HttpClient.Version version, String method, String path, String body)
            throws Exception {
        try (var client = HttpClient.newBuilder().version(version).build()) {
            var request = HttpRequest.newBuilder(
                            URI.create("http://127.0.0.1:" + port.address().getPort() + path))
                    .method(method, HttpRequest.BodyPublishers.ofString(body))
                    .header("x-test", "value")
                    .timeout(Duration.ofSeconds(60))
                    .build();
            return client.send(request, HttpResponse.BodyHandlers.ofString());
        }
    }

    @Test
    void jdk_http_client_is_served() throws Exception {
        HttpResponse<String> response = send(HttpClient.Version.HTTP_1_1, "POST", "/a%20b?x=1&x=2", "body");
        assertThat(response.statusCode()).isEqualTo(200);
        assertThat(response.body()).isEqualTo("POST /a b {x=[1, 2]} value body");
        assertThat(response.headers().firstValue("x-response")).hasValue("yes");
        assertThat(response.headers().firstValue("content-type")).hasValue("text/plain");
    }

    @Test
    void persistent_connection_serves_consecutive_requests() throws Exception {
        try (var client = text()) {
            client.send("GET /1 HTTP/1.1\r\nhost: x\r\n\r\n");
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|GET /1 {} null ");
            client.send("POST /2 HTTP/1.1\r\nhost: x\r\ncontent-length: 2\r\n\r\nhi");
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|POST /2 {} null hi");
            client.send("GET /3 HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|GET /3 {} null ");
            assertThat(client.isEof()).isTrue();
        }
    }

    @Test
    void pipelined_responses_stay_in_order_if_the_first_is_slow() throws Exception {
        try (var client = text()) {
            client.send(
                    "GET /later HTTP/1.1\r\nhost: x\r\n\r\nGET /2 HTTP/1.1\r\nhost: x\r\n\r\n",
                    "GET /3 HTTP/1.1\r\nhost: x\r\n\r\n");
            HttpExchange first = pendingExchanges.poll(60, TimeUnit.SECONDS);
            assertThat(first).isNotNull();
            first.respond(202, "text/plain", Bytes.of("at last"), Map.of());
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 202 Accepted|at last");
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|GET /2 {} null ");
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|GET /3 {} null ");
        }
    }

    @Test
    void thousands_of_pipelined_requests_are_served() throws Exception {
        try (var client = text()) {
            client.send("GET /static HTTP/1.1\r\nhost: x\r\n\r\n".repeat(3_000));
            for (int i = 0; i < 3_000; i++) {
                assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|static");
            }
        }
    }

    @Test
    void head_response_has_no_body() throws Exception {
        try (var client = text()) {
            client.send("HEAD /1 HTTP/1.1\r\nhost: x\r\n\r\nGET /2 HTTP/1.1\r\nhost: x\r\n\r\n");
            assertThat(client.response(false)).isEqualTo("HTTP/1.1 200 OK|");
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|GET /2 {} null ");
        }
    }

    @Test
    void chunked_request_body_is_reassembled() throws Exception {
        try (var client = text()) {
            client.send(
                    "POST /c HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n",
                    "3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n");
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|POST /c {} null abcde");
        }
    }

    @Test
    void unread_body_is_discarded_up_to_a_limit() throws Exception {
        try (var client = text()) {
            client.send("POST /static HTTP/1.1\r\nhost: x\r\ncontent-length: 10000\r\n\r\n", "x".repeat(5_000));
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|static");
            client.send("x".repeat(5_000), "GET /2 HTTP/1.1\r\nhost: x\r\n\r\n");
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|GET /2 {} null ");
            client.send("POST /static HTTP/1.1\r\nhost: x\r\ncontent-length: 20001\r\n\r\n");
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|static");
            client.send("x".repeat(20_001));
            assertThat(client.isEof()).isTrue();
        }
    }

    @Test
    void expect_header_gets_100_continue() throws Exception {
        try (var client = text()) {
            client.send("POST /c HTTP/1.1\r\nhost: x\r\ncontent-length: 2\r\nexpect: 100-continue\r\n\r\n");
            assertThat(client.response(false)).isEqualTo("HTTP/1.1 100 Continue|");
            client.send("hi");
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|POST /c {} null hi");
        }
    }

    @Test
    void http10_request_needs_no_host() throws Exception {
        try (var client = text()) {
            client.send("GET /old HTTP/1.0\r\n\r\n");
            assertThat(client.response(true)).startsWith("HTTP/1.0 200 ");
        }
    }

    @Test
    void absolute_form_target_is_accepted() throws Exception {
        try (var client = text()) {
            client.send("GET http://example.org:2379/a/b?q=1 HTTP/1.1\r\nhost: x\r\n\r\n");
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|GET /a/b {q=[1]} null ");
        }
    }

    @Test
    void malformed_request_gets_400_and_closes() throws Exception {
        for (String malformed : new String[] {
            "what is this?\r\n\r\n",
            "GET / HTTP/1.1\r\nbad header\r\n\r\n",
            "GET / HTTP/1.1\r\n\r\n",
            "POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 5\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n",
            "GET / HTTP/1.1\r\nhost: x\r\nhost: y\r\n\r\n"
        }) {
            try (var client = text()) {
                client.send(malformed);
                assertThat(client.response(true)).as(malformed).startsWith("HTTP/1.1 400 ");
                assertThat(client.isEof()).isTrue();
            }
        }
    }

    @Test
    void malformed_escape_gets_400() throws Exception {
        try (var client = text()) {
            client.send("GET /%zz HTTP/1.1\r\nhost: x\r\n\r\n");
            assertThat(client.response(true)).startsWith("HTTP/1.1 400 ");
        }
    }

    @Test
    void oversized_headers_get_431() throws Exception {
        try (var client = text()) {
            client.send("GET / HTTP/1.1\r\nhost: x\r\nx-long: "
                    + "x".repeat(WireLimits.defaults().maxHeaderListBytes()) + "\r\n\r\n");
            assertThat(client.response(true)).startsWith("HTTP/1.1 431 ");
            assertThat(client.isEof()).isTrue();
        }
    }

    @Test
    void oversized_request_line_gets_414() throws Exception {
        try (var client = text()) {
            client.send("GET /" + "x".repeat(9_000) + " HTTP/1.1\r\nhost: x\r\n\r\n");
            assertThat(client.response(true)).startsWith("HTTP/1.1 414 ");
        }
    }

    @Test
    void handler_exception_gets_500() throws Exception {
        assertThat(send(HttpClient.Version.HTTP_1_1, "GET", "/throw", "").statusCode())
                .isEqualTo(500);
        var client = port.rawClient().sendPreface();
        client.headers(1, H2Client.grpc("/throw").method("GET").set("content-type", "x/y"), true);
        assertThat(client.readResponse(1).headers()).containsEntry(":status", "500");
    }

    @Test
    void http_requests_share_an_http2_connection_with_grpc() throws Exception {
        var client = port.rawClient().sendPreface();
        var headers = new DefaultHttp2Headers()
                .method("POST")
                .scheme("http")
                .authority("test")
                .path("/plain?q=%41")
                .set("x-test", "h2");
        client.headers(1, headers, false).data(1, Bytes.of("bo"), false).data(1, Bytes.of("dy"), true);
        H2Client.Response response = client.readResponse(1);
        assertThat(Bytes.text(response.body())).isEqualTo("POST /plain {q=[A]} h2 body");
        assertThat(response.headers())
                .containsEntry(":status", "200")
                .containsEntry("x-response", "yes")
                .containsEntry("content-length", "27");
        client.call(3, "/test.Echo/Unary", Bytes.of("x"));
        assertThat(client.readResponse(3).status()).isEqualTo("0");
    }

    @Test
    void respond_works_once_from_any_thread() throws Exception {
        var client = port.rawClient().sendPreface();
        client.headers(1, H2Client.grpc("/later").method("GET").set("content-type", "x/y"), true);
        HttpExchange exchange = pendingExchanges.poll(60, TimeUnit.SECONDS);
        assertThat(exchange).isNotNull();
        exchange.respond(204, "text/plain", new byte[0], Map.of());
        assertThat(client.readResponse(1).headers()).containsEntry(":status", "204");
        assertThatThrownBy(() -> exchange.respond(200, "text/plain", new byte[0], Map.of()))
                .isInstanceOf(IllegalStateException.class);
    }

    @Test
    void graceful_shutdown_waits_for_the_response() throws Exception {
        try (var client = text()) {
            client.send("GET /later HTTP/1.1\r\nhost: x\r\n\r\n");
            HttpExchange exchange = pendingExchanges.poll(60, TimeUnit.SECONDS);
            assertThat(exchange).isNotNull();
            var done = port.server.shutdown(Duration.ofMinutes(1));
            assertThat(done).isNotDone();
            exchange.respond(200, "text/plain", Bytes.of("done"), Map.of());
            assertThat(client.response(true)).endsWith("|done");
            assertThat(client.isEof()).isTrue();
            done.get(60, TimeUnit.SECONDS);
        }
    }

    @Test
    void graceful_shutdown_closes_an_idle_connection_immediately() throws Exception {
        try (var client = text()) {
            client.send("GET /1 HTTP/1.1\r\nhost: x\r\n\r\n");
            assertThat(client.response(true)).startsWith("HTTP/1.1 200 ");
            var done = port.server.shutdown(Duration.ofMinutes(1));
            assertThat(client.isEof()).isTrue();
            done.get(60, TimeUnit.SECONDS);
        }
    }

    @Test
    @Tag("full")
    void header_timeout_closes_incomplete_requests_but_not_idle_connections() throws Exception {
        try (var other = TestServer.open(
                        Tunings.headerTimeout(Duration.ofSeconds(4)), builder -> builder.http(this::handle));
                var idle = served(other);
                var slowNext = served(other).send("GET /1 HTTP/1.1\r\nhos");
                var slowFirst = new TextClient(other.address()).send("GET /1 HTTP/1.1\r\nhos")) {
            assertThat(slowFirst.isEof()).isTrue();
            assertThat(slowNext.isEof()).isTrue();
            assertServed(idle);
        }
    }

    /** Returns a connection that is idle after one request. */
    private static TextClient served(TestServer server) throws IOException {
        var client = new TextClient(server.address());
        assertServed(client);
        return client;
    }

    private static void assertServed(TextClient client) throws IOException {
        assertThat(client.send("GET /static HTTP/1.1\r\nhost: x\r\n\r\n").response(true))
                .isEqualTo("HTTP/1.1 200 OK|static");
    }

    @Test
    void malformed_query_parameters_are_ignored() throws Exception {
        try (var client = text()) {
            client.send("GET /q?a=%zz&b=c+d&e&&f=100% HTTP/1.1\r\nhost: x\r\n\r\n");
            assertThat(client.response(true)).isEqualTo("HTTP/1.1 200 OK|GET /q {b=[c d], e=[]} null ");
        }
    }

    @Test
    void pipelining_client_does_not_starve_others() throws Exception {
        try (TextClient many = new TextClient(port.address());
                TextClient one = new TextClient(port.address())) {
            assertThat(one.send("GET /static HTTP/1.1\r\nhost: x\r\n\r\n").response(true))
                    .endsWith("static");
            other.set(one);
            many.send("GET /sequence HTTP/1.1\r\nhost: x\r\n\r\n".repeat(1000));
            assertThat(one.response(true)).isIn("HTTP/1.1 200 OK|1", "HTTP/1.1 200 OK|2", "HTTP/1.1 200 OK|3");
        }
    }
}
