/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.HttpCall;
import dev.nightjar.wire.HttpExchange;
import dev.nightjar.wire.WireTls;
import dev.nightjar.wire.testing.Bytes;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests HTTP/1.1 clients that end their output after the request and then wait for the response. */
@ParameterizedClass
@EnumSource(HalfCloseTest.Mode.class)
class HalfCloseTest {
    private static final int TIMEOUT_SECONDS = 60;
    /** More than the socket buffers hold. */
    private static final int LARGE_BYTES = 16 << 20;

    private static final Pattern BODY = Pattern.compile("<(.*?)>");

    /** How the client ends its output. */
    enum Mode {
        PLAINTEXT_FIN,
        TLS_FIN,
        TLS_CLOSE_NOTIFY,
        TLS_CLOSE_NOTIFY_AND_FIN
    }

    private final Mode mode;
    private final TestServer port;
    private final Socket tcp;
    private final Socket socket;

    /** Each task completes a response. */
    private final BlockingQueue<Runnable> pendingResponses = new LinkedBlockingQueue<>();

    private final CompletableFuture<Void> cancelled = new CompletableFuture<>();

    HalfCloseTest(Mode mode) throws Exception {
        this.mode = mode;
        X509Bundle certificate = new CertificateBuilder()
                .subject("CN=localhost")
                .setIsCertificateAuthority(true)
                .ecp256()
                .buildSelfSigned();
        SslContext server = SslContextBuilder.forServer(
                        certificate.getKeyPair().getPrivate(), certificate.getCertificatePath())
                .applicationProtocolConfig(WireTls.alpn())
                .build();
        port = TestServer.open(WireServer.Encryption.OPTIONAL, () -> server, builder -> builder.http(this::handle));
        tcp = new Socket(port.address().getAddress(), port.address().getPort());
        tcp.setTcpNoDelay(true);
        tcp.setSoTimeout(TIMEOUT_SECONDS * 1000);
        var client = SSLContext.getInstance("TLS");
        client.init(null, InsecureTrustManagerFactory.INSTANCE.getTrustManagers(), null);
        socket = mode == Mode.PLAINTEXT_FIN
                ? tcp
                : client.getSocketFactory().createSocket(tcp, "localhost", tcp.getPort(), false);
    }

    @AfterEach
    void close() throws IOException {
        tcp.close();
        port.close();
    }

    private void handle(HttpExchange exchange) {
        Runnable respond = () -> exchange.respond(200, "text/plain", Bytes.of("<" + exchange.path() + ">"), Map.of());
        switch (exchange.path()) {
            case "/now" -> respond.run();
            case "/large" ->
                pendingResponses.add(() -> exchange.respond(200, "text/plain", new byte[LARGE_BYTES], Map.of()));
            case "/later" -> pendingResponses.add(respond);
            default -> exchange.open(call -> new Call(call, exchange.path().equals("/bounded")));
        }
    }

    @Test
    void pipelined_requests_are_served_and_then_the_connection_is_closed() throws Exception {
        sendAndHalfClose(get("/now"), get("/later"), get("/now"), get("/later"));
        completeResponse();
        completeResponse();
        assertThat(readBodies()).containsExactly("/now", "/later", "/now", "/later");
    }

    @Test
    void bounded_call_gets_its_body_and_responds() throws Exception {
        sendAndHalfClose("POST /bounded HTTP/1.1\r\nhost: x\r\ncontent-length: 4\r\n\r\n", "bo", "dy");
        completeResponse();
        assertThat(readBodies()).containsExactly("body");
        assertThat(cancelled).isNotDone();
    }

    @Test
    @Tag("full")
    void response_that_has_to_wait_for_the_socket_is_complete() throws Exception {
        sendAndHalfClose(get("/large"));
        completeResponse();
        awaitEventLoop();
        assertThat(socket.getInputStream().transferTo(OutputStream.nullOutputStream()))
                .isGreaterThan(LARGE_BYTES);
    }

    @Test
    void open_ended_call_is_cancelled() throws Exception {
        sendAndHalfClose(get("/watch"));
        cancelled.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        assertThat(readBodies()).isEmpty();
    }

    @Test
    void fin_cancels_an_open_ended_call_even_with_a_request_behind_it() throws Exception {
        sendAndHalfClose(get("/watch"), get("/now"));
        if (!tcp.isOutputShutdown()) {
            tcp.shutdownOutput(); // nothing is read behind a waiting request, so close_notify alone may go unnoticed
        }
        cancelled.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        assertThat(readBodies()).isEmpty();
    }

    @Test
    void call_with_a_truncated_body_is_cancelled() throws Exception {
        sendAndHalfClose("POST /bounded HTTP/1.1\r\nhost: x\r\ncontent-length: 4\r\n\r\n", "bo");
        cancelled.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        assertThat(pendingResponses).isEmpty();
    }

    private static String get(String path) {
        return "GET " + path + " HTTP/1.1\r\nhost: x\r\n\r\n";
    }

    /** Sends each part as one TLS record. */
    private void sendAndHalfClose(String... parts) throws IOException {
        for (String part : parts) {
            socket.getOutputStream().write(Bytes.of(part));
        }
        if (mode == Mode.TLS_CLOSE_NOTIFY || mode == Mode.TLS_CLOSE_NOTIFY_AND_FIN) {
            socket.shutdownOutput();
        }
        if (mode != Mode.TLS_CLOSE_NOTIFY) {
            tcp.shutdownOutput();
        }
    }

    /** Completes the next response after the only event loop has had the chance to see the half-close. */
    private void completeResponse() throws Exception {
        Runnable response = pendingResponses.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        assertThat(response).isNotNull();
        awaitEventLoop();
        response.run();
    }

    private void awaitEventLoop() throws IOException {
        port.rawClient().sendPreface().sync();
    }

    private List<String> readBodies() throws IOException {
        String responses = Bytes.text(socket.getInputStream().readAllBytes());
        return BODY.matcher(responses).results().map(match -> match.group(1)).toList();
    }

    /** Echoes the request body. */
    private final class Call implements HttpCall.Listener {
        private final HttpCall call;
        private final boolean bounded;
        private final StringBuilder body = new StringBuilder();

        Call(HttpCall call, boolean bounded) {
            this.call = call;
            this.bounded = bounded;
            call.read();
        }

        @Override
        public boolean isBounded() {
            return bounded;
        }

        @Override
        public void onBody(ByteBuf content) {
            body.append(content.toString(StandardCharsets.US_ASCII));
            call.read();
        }

        @Override
        public void onEnd() {
            pendingResponses.add(() -> call.eventLoop().execute(this::respond));
        }

        private void respond() {
            call.sendHeaders(200, "text/plain", Map.of());
            call.send(Unpooled.wrappedBuffer(Bytes.of("<" + body + ">")));
            call.end();
        }

        @Override
        public void onInputFailed(Status status) {
            call.abort();
            cancelled.complete(null);
        }

        @Override
        public void onClosed() {
            cancelled.complete(null);
        }

        @Override
        public void onWritable() {}
    }
}
