/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.read.ListAppender;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.WireTls;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import dev.nightjar.wire.server.WireServer.Encryption;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.EchoHandlers;
import dev.nightjar.wire.testing.H2Client;
import dev.nightjar.wire.testing.Polling;
import dev.nightjar.wire.testing.Tunings;
import io.grpc.CallOptions;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.stub.ClientCalls;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2SecurityUtil;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.SupportedCipherSuiteFilter;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSession;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

/** Tests TLS handshakes, ALPN and certificate rotation. */
class TlsTest {

    private volatile X509Bundle certificate = selfSigned("localhost");

    private static X509Bundle selfSigned(String name) {
        try {
            return new CertificateBuilder()
                    .subject("CN=" + name)
                    .addSanDnsName("localhost")
                    .addSanIpAddress("127.0.0.1")
                    .setIsCertificateAuthority(true)
                    .ecp256()
                    .buildSelfSigned();
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }

    private SslContext serverContext() {
        return serverContext(SslContext.defaultServerProvider());
    }

    private SslContext serverContext(SslProvider provider) {
        try {
            return SslContextBuilder.forServer(certificate.getKeyPair().getPrivate(), certificate.getCertificatePath())
                    .sslProvider(provider)
                    .applicationProtocolConfig(WireTls.alpn())
                    .ciphers(Http2SecurityUtil.CIPHERS, SupportedCipherSuiteFilter.INSTANCE)
                    .build();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    private static SSLContext jdkTrusting(X509Certificate certificate) throws Exception {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        store.setCertificateEntry("server", certificate);
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        var context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        return context;
    }

    private static void assertGrpcWorks(TestServer port, X509Bundle trusted) throws Exception {
        SslContext client = GrpcSslContexts.forClient()
                .trustManager(trusted.getCertificate())
                .build();
        var channel = port.channel(builder -> builder.useTransportSecurity().sslContext(client));
        byte[] response = ClientCalls.blockingUnaryCall(
                channel, Bytes.UNARY, CallOptions.DEFAULT.withDeadlineAfter(60, TimeUnit.SECONDS), new byte[300_000]);
        assertThat(response).hasSize(300_000);
    }

    @Test
    void grpc_http1_and_http2_share_a_tls_port() throws Exception {
        try (var port = TestServer.open(
                Encryption.REQUIRED,
                () -> serverContext(),
                builder -> builder.http(exchange -> {
                    String scheme = exchange.tlsSession() == null ? "http" : "https";
                    exchange.respond(200, "text/plain", Bytes.of(scheme), Map.of());
                }))) {
            assertGrpcWorks(port, certificate);
            for (HttpClient.Version version : HttpClient.Version.values()) {
                if (version == HttpClient.Version.HTTP_1_1 || version == HttpClient.Version.HTTP_2) {
                    try (var client = HttpClient.newBuilder()
                            .version(version)
                            .sslContext(jdkTrusting(certificate.getCertificate()))
                            .build()) {
                        var request = HttpRequest.newBuilder(URI.create(
                                        "https://localhost:" + port.address().getPort() + "/"))
                                .build();
                        HttpResponse<String> response = client.send(request, HttpResponse.BodyHandlers.ofString());
                        assertThat(response.version()).isEqualTo(version);
                        assertThat(response.body()).isEqualTo("https");
                        assertThat(response.sslSession().orElseThrow().getProtocol())
                                .isEqualTo("TLSv1.3");
                    }
                }
            }
        }
    }

    @Test
    void without_the_ping_policy_only_a_flood_closes_a_tls_connection() throws Exception {
        try (var port = TestServer.open(
                        Encryption.OPTIONAL, () -> serverContext(), builder -> builder.tlsPingPolicy(false));
                var socket = (SSLSocket) jdkTrusting(certificate.getCertificate())
                        .getSocketFactory()
                        .createSocket(
                                port.address().getAddress(), port.address().getPort())) {
            SSLParameters parameters = socket.getSSLParameters();
            parameters.setApplicationProtocols(new String[] {"h2"});
            socket.setSSLParameters(parameters);
            var client = new H2Client(socket).sendPreface().headers(1, H2Client.grpc("/test.Echo/Hang"), false);
            assertThat(countPingsUntilGoaway(client)).isGreaterThan(1000);
            assertThat(countPingsUntilGoaway(port.rawClient().sendPreface()))
                    .as("in plaintext")
                    .isEqualTo(3);
        }
    }

    /** Sends the pings in batches, so that their rate does not depend on the round-trip time. */
    private static int countPingsUntilGoaway(H2Client client) throws IOException {
        int batchSize = 50;
        var batch = new ByteArrayOutputStream();
        var frames = new H2Client.FrameWriter(batch);
        for (int i = 0; i < batchSize; i++) {
            frames.frame(H2Client.PING, 0, 0, new byte[Long.BYTES]);
        }
        int acknowledged = 0;
        client.bytes(batch.toByteArray());
        for (var frame = client.read();
                Objects.requireNonNull(frame).type() != H2Client.GOAWAY;
                frame = client.read()) {
            if (frame.type() == H2Client.PING && ++acknowledged % batchSize == 0) {
                assertThat(acknowledged).isLessThan(100_000);
                client.bytes(batch.toByteArray());
            }
        }
        return acknowledged;
    }

    @Test
    void rotated_certificate_applies_to_the_next_connection() throws Exception {
        try (var port = TestServer.open(Encryption.REQUIRED, () -> serverContext(), builder -> builder)) {
            assertGrpcWorks(port, certificate);
            X509Bundle old = certificate;
            certificate = selfSigned("renewed");
            assertGrpcWorks(port, certificate);
            assertThatThrownBy(() -> assertGrpcWorks(port, old)).isInstanceOf(StatusRuntimeException.class);
        }
    }

    @Test
    void client_certificate_is_visible_to_handlers() throws Exception {
        X509Bundle clientCertificate = selfSigned("alice");
        var names = new LinkedBlockingQueue<String>();
        try (var port = TestServer.open(
                Encryption.REQUIRED,
                new WireTls() {
                    @Override
                    public SslContext context() {
                        return mutual(clientCertificate);
                    }

                    @Override
                    public CompletableFuture<String> verifyClient(SSLSession session, SocketAddress client) {
                        return CompletableFuture.completedFuture(name(session));
                    }
                },
                builder -> builder.addMethod("test.Echo/Identify", (call, headers) -> {
                    names.add(call.clientName());
                    return echo(call);
                }))) {
            SslContext client = GrpcSslContexts.forClient()
                    .trustManager(certificate.getCertificate())
                    .keyManager(clientCertificate.getKeyPair().getPrivate(), clientCertificate.getCertificatePath())
                    .build();
            var channel = port.channel(b -> b.useTransportSecurity().sslContext(client));
            ClientCalls.blockingUnaryCall(
                    channel,
                    Bytes.method("Identify", MethodDescriptor.MethodType.UNARY),
                    CallOptions.DEFAULT.withDeadlineAfter(60, TimeUnit.SECONDS),
                    new byte[1]);
            assertThat(names.poll(60, TimeUnit.SECONDS)).isEqualTo("CN=alice");
        }
    }

    private static RawCall.Listener echo(RawCall call) {
        return new EchoHandlers().unary(call, new DefaultHttp2Headers());
    }

    private static String name(SSLSession session) {
        try {
            return ((X509Certificate) session.getPeerCertificates()[0])
                    .getSubjectX500Principal()
                    .getName();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    private SslContext mutual(X509Bundle client) {
        try {
            return SslContextBuilder.forServer(certificate.getKeyPair().getPrivate(), certificate.getCertificatePath())
                    .applicationProtocolConfig(WireTls.alpn())
                    .clientAuth(ClientAuth.REQUIRE)
                    .trustManager(client.getCertificate())
                    .build();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void requests_wait_for_the_verification_of_their_client() throws Exception {
        var tls = new VerifyingTls();
        var served = new LinkedBlockingQueue<String>();
        try (var port = TestServer.open(
                        Encryption.REQUIRED,
                        tls,
                        builder -> builder.http(exchange -> {
                            served.add(exchange.path());
                            exchange.respond(200, "text/plain", new byte[0], Map.of());
                        }));
                var rejected = sendRequest(port, "/rejected")) {
            CompletableFuture<String> first = tls.verifications.take();
            try (var accepted = sendRequest(port, "/accepted")) {
                tls.verifications.take().complete("");
                assertThat(accepted.getInputStream().readAllBytes()).startsWith(Bytes.of("HTTP/1.0 200"));
            }
            first.completeExceptionally(new SSLException("wrong address"));
            assertThat(tls.next()).hasMessage("wrong address");
            readToEnd(rejected);
            assertThat(served).containsExactly("/accepted");
        }
    }

    @Test
    void grpc_works_after_a_delayed_verification() throws Exception {
        var tls = new VerifyingTls();
        try (var port = TestServer.open(Encryption.REQUIRED, tls, builder -> builder)) {
            SslContext client = GrpcSslContexts.forClient()
                    .trustManager(certificate.getCertificate())
                    .build();
            var channel = port.channel(builder -> builder.useTransportSecurity().sslContext(client));
            var response =
                    ClientCalls.futureUnaryCall(channel.newCall(Bytes.UNARY, CallOptions.DEFAULT), new byte[300_000]);
            tls.verifications.take().complete("");
            assertThat(response.get(60, TimeUnit.SECONDS)).hasSize(300_000);
        }
    }

    @Test
    void jdk_provider_rejects_renegotiation() throws Exception {
        try (var port = TestServer.open(Encryption.REQUIRED, () -> serverContext(SslProvider.JDK), builder -> builder);
                var socket = connectTls(port)) {
            socket.setEnabledProtocols(new String[] {"TLSv1.2"});
            socket.startHandshake();
            assertThatThrownBy(() -> {
                        socket.startHandshake();
                        socket.getOutputStream().write(Bytes.of("GET / HTTP/1.0\r\n\r\n"));
                        if (socket.getInputStream().read() < 0) {
                            throw new EOFException();
                        }
                    })
                    .isInstanceOf(IOException.class);
        }
    }

    @Test
    @Tag("full")
    void client_that_requests_key_updates_without_reading_is_disconnected() throws Exception {
        byte[] blocksTheSocket = new byte[8 << 20];
        var responded = new CountDownLatch(1);
        try (var port = TestServer.open(
                        Encryption.REQUIRED,
                        () -> serverContext(SslProvider.JDK),
                        builder -> builder.http(exchange -> {
                            exchange.respond(200, "text/plain", blocksTheSocket, Map.of());
                            responded.countDown();
                        }));
                var socket = connectTls(port)) {
            socket.setReceiveBufferSize(4096);
            socket.getOutputStream().write(Bytes.of("GET / HTTP/1.0\r\n\r\n"));
            responded.await();
            assertThatThrownBy(() -> {
                        for (int i = 0; i < 1_000_000; i++) {
                            socket.startHandshake(); // requests a key update in TLS 1.3
                        }
                    })
                    .isInstanceOf(IOException.class);
        }
    }

    private SSLSocket connectTls(TestServer port) throws Exception {
        var socket = (SSLSocket) jdkTrusting(certificate.getCertificate())
                .getSocketFactory()
                .createSocket(port.address().getAddress(), port.address().getPort());
        socket.setSoTimeout(60_000);
        return socket;
    }

    private SSLSocket sendRequest(TestServer port, String path) throws Exception {
        SSLSocket socket = connectTls(port);
        socket.getOutputStream().write(Bytes.of("GET " + path + " HTTP/1.0\r\n\r\n"));
        return socket;
    }

    /** Leaves the result of each client's verification to the test. */
    private final class VerifyingTls extends RecordingTls {
        final LinkedBlockingQueue<CompletableFuture<String>> verifications = new LinkedBlockingQueue<>();

        @Override
        public CompletableFuture<String> verifyClient(SSLSession session, SocketAddress client) {
            var verification = new CompletableFuture<String>();
            verifications.add(verification);
            return verification;
        }
    }

    /** Serves the current certificate and records handshake failures. */
    private class RecordingTls implements WireTls {
        final LinkedBlockingQueue<Throwable> refused = new LinkedBlockingQueue<>();

        @Override
        public SslContext context() {
            return serverContext();
        }

        @Override
        public void onHandshakeFailed(SocketAddress client, String serverName, Throwable cause) {
            refused.add(cause);
        }

        Throwable next() throws InterruptedException {
            return Objects.requireNonNull(refused.poll(60, TimeUnit.SECONDS));
        }
    }

    private static void readToEnd(Socket socket) throws IOException {
        socket.setSoTimeout(60_000);
        try {
            while (socket.getInputStream().read() >= 0) {
                // discard
            }
        } catch (SocketException e) {
            assertThat(e).hasMessageContaining("reset");
        }
    }

    private static Socket connect(TestServer port) throws IOException {
        return new Socket(port.address().getAddress(), port.address().getPort());
    }

    @Test
    void plaintext_client_is_rejected_without_affecting_others() throws Exception {
        var tls = new RecordingTls();
        try (var port = TestServer.open(Encryption.REQUIRED, tls, builder -> builder);
                var socket = connect(port)) {
            socket.getOutputStream().write(Bytes.of("GET / HTTP/1.1\r\nhost: x\r\n\r\n"));
            readToEnd(socket);
            assertThat(tls.next()).isInstanceOf(NotSslRecordException.class);
            assertGrpcWorks(port, certificate);
        }
    }

    /** With the JDK provider, which some key types require, Netty's exception contains a hex dump of the input. */
    @Test
    void plaintext_request_is_not_logged() throws Exception {
        var logger = (Logger) LoggerFactory.getLogger("dev.nightjar.wire");
        var lines = new ListAppender<ILoggingEvent>();
        lines.start();
        logger.addAppender(lines);
        logger.setLevel(Level.DEBUG);
        try (var port = TestServer.open(Encryption.REQUIRED, () -> serverContext(SslProvider.JDK), builder -> builder);
                var socket = connect(port)) {
            socket.getOutputStream().write(Bytes.of("GET / HTTP/1.1\r\nauthorization: secret\r\n\r\n"));
            readToEnd(socket);
        } finally {
            logger.setLevel(null);
            logger.detachAppender(lines);
        }
        String secret = HexFormat.of().formatHex(Bytes.of("secret"));
        assertThat(lines.list)
                .noneMatch(line ->
                        ThrowableProxyUtil.asString(line.getThrowableProxy()).contains(secret));
    }

    @Test
    void tls_client_on_a_plaintext_port_is_closed_immediately() throws Exception {
        try (var port = TestServer.open();
                var socket = connect(port)) {
            socket.getOutputStream().write(truncatedClientHello());
            readToEnd(socket);
        }
    }

    @Test
    void disconnect_during_the_handshake_is_not_reported_as_a_failure() throws Exception {
        var tls = new RecordingTls();
        try (var port = TestServer.open(Encryption.REQUIRED, tls, builder -> builder)) {
            try (var socket = connect(port)) {
                socket.getOutputStream().write(truncatedClientHello());
            }
            try (var socket = connect(port)) {
                socket.getOutputStream().write(Bytes.of("hello"));
                readToEnd(socket);
            }
            assertThat(tls.next()).isInstanceOf(NotSslRecordException.class);
        }
    }

    @Test
    void optional_encryption_accepts_plaintext_and_tls() throws Exception {
        try (var port = TestServer.open(Encryption.OPTIONAL, () -> serverContext(), builder -> builder)) {
            assertGrpcWorks(port, certificate);
            byte[] response = ClientCalls.blockingUnaryCall(
                    port.channel(),
                    Bytes.UNARY,
                    CallOptions.DEFAULT.withDeadlineAfter(60, TimeUnit.SECONDS),
                    new byte[10]);
            assertThat(response).hasSize(10);
        }
    }

    /** Returns a truncated ClientHello. */
    private static byte[] truncatedClientHello() {
        return new byte[] {0x16, 3, 1, 2, 0, 1, 0, 1, (byte) 0xfc, 3, 3};
    }

    /** Returns a complete ClientHello. */
    private static byte[] clientHello() throws Exception {
        SSLEngine engine = SSLContext.getDefault().createSSLEngine();
        engine.setUseClientMode(true);
        ByteBuffer message = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
        engine.wrap(ByteBuffer.allocate(0), message);
        return Arrays.copyOf(message.array(), message.position());
    }

    @Test
    @Tag("overload")
    void thousands_of_stalled_handshakes_do_not_lock_out_other_clients() throws Exception {
        var sockets = new ArrayList<Socket>();
        byte[] clientHello = clientHello();
        SslContext context = serverContext();
        try (var port = TestServer.open(
                Encryption.OPTIONAL, () -> context, builder -> builder.pool(Tunings.descriptors(500)))) {
            for (int i = 0; i < 3000; i++) {
                Socket socket = connect(port);
                sockets.add(socket);
                if (i % 3 > 0) {
                    socket.getOutputStream().write(i % 3 == 1 ? truncatedClientHello() : clientHello);
                }
                if (i % 1000 == 999) {
                    assertGrpcWorks(port, certificate);
                }
            }
            readToEnd(sockets.getFirst());
        } finally {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
    }

    @Test
    void partial_record_is_charged_until_its_connection_closes() throws Exception {
        ResourcePool pool = ResourcePool.unlimited();
        try (var port = TestServer.open(Encryption.REQUIRED, () -> serverContext(), builder -> builder.pool(pool))) {
            try (Socket socket = connect(port)) {
                var tls = (SSLSocket) jdkTrusting(certificate.getCertificate())
                        .getSocketFactory()
                        .createSocket(socket, "localhost", socket.getPort(), false);
                tls.startHandshake();
                byte[] header = {23, 3, 3, 0x40, 0}; // 16 KiB of application data
                socket.getOutputStream().write(Arrays.copyOf(header, 15_000));
                Polling.await().until(() -> pool.used(Resource.OFF_HEAP, Use.BUFFERS) >= 15_000);
            }
            Polling.await().until(() -> pool.used(Resource.OFF_HEAP) == 0);
        }
    }

    @Test
    @Tag("full")
    void handshake_timeout_spares_connections_that_may_be_plaintext() throws Exception {
        var tuning = Tunings.handshakeTimeout(Duration.ofSeconds(3));
        try (var port = TestServer.open(Encryption.OPTIONAL, () -> serverContext(), builder -> builder.tuning(tuning));
                var tlsPort =
                        TestServer.open(Encryption.REQUIRED, () -> serverContext(), builder -> builder.tuning(tuning));
                var established = connect(port);
                var silent = connect(port);
                var silentOnTlsPort = connect(tlsPort);
                var halfway = connect(port)) {
            established.getOutputStream().write(Bytes.of("GET / HT"));
            halfway.getOutputStream().write(truncatedClientHello());
            readToEnd(silentOnTlsPort);
            readToEnd(halfway);
            silent.getOutputStream().write(Bytes.of("GET / HTTP/1.1\r\nhost: x\r\n\r\n"));
            silent.setSoTimeout(60_000);
            assertThat(silent.getInputStream().read()).isEqualTo('H');
            established.getOutputStream().write(Bytes.of("TP/1.1\r\nhost: x\r\n\r\n"));
            established.setSoTimeout(60_000);
            assertThat(established.getInputStream().read()).isEqualTo('H');
        }
    }
}
