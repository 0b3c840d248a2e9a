/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.read.ListAppender;
import dev.nightjar.wire.server.WireServer.Encryption;
import io.grpc.CallOptions;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.stub.ClientCalls;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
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
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSession;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.slf4j.LoggerFactory;

/** The port behind TLS: the protocol is agreed on in the handshake, and the certificate may change at any time. */
@ExtendWith(LeakCheck.class)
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
                    .ciphers(WireTls.ciphers(), io.netty.handler.ssl.SupportedCipherSuiteFilter.INSTANCE)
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

    private static void assertGrpcWorks(TestPort port, X509Bundle trusted) throws Exception {
        SslContext client = GrpcSslContexts.forClient()
                .trustManager(trusted.getCertificate())
                .build();
        var channel = port.channel(builder -> builder.useTransportSecurity().sslContext(client));
        byte[] answer = ClientCalls.blockingUnaryCall(
                channel, Bytes.UNARY, CallOptions.DEFAULT.withDeadlineAfter(60, TimeUnit.SECONDS), new byte[300_000]);
        assertThat(answer).hasSize(300_000);
    }

    @Test
    void grpc_and_both_kinds_of_http_share_a_tls_port() throws Exception {
        try (var port = TestPort.open(
                Encryption.REQUIRED,
                this::serverContext,
                builder -> builder.http(exchange -> {
                    SSLSession session = Objects.requireNonNull(exchange.tlsSession());
                    exchange.respond(200, "text/plain", Bytes.of(session.getProtocol()), Map.of());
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
                        HttpResponse<String> answer = client.send(request, HttpResponse.BodyHandlers.ofString());
                        assertThat(answer.version()).isEqualTo(version);
                        assertThat(answer.body()).isEqualTo("TLSv1.3");
                    }
                }
            }
        }
    }

    @Test
    void a_new_certificate_serves_the_next_connection() throws Exception {
        try (var port = TestPort.open(Encryption.REQUIRED, this::serverContext, builder -> builder)) {
            assertGrpcWorks(port, certificate);
            X509Bundle old = certificate;
            certificate = selfSigned("renewed");
            assertGrpcWorks(port, certificate);
            assertThatThrownBy(() -> assertGrpcWorks(port, old)).isInstanceOf(io.grpc.StatusRuntimeException.class);
        }
    }

    @Test
    void a_client_certificate_names_the_client_to_handlers() throws Exception {
        X509Bundle clientCertificate = selfSigned("alice");
        var names = new LinkedBlockingQueue<String>();
        try (var port = TestPort.open(
                Encryption.REQUIRED,
                () -> mutual(clientCertificate),
                builder -> builder.raw("test.Echo/Who", (call, headers) -> {
                    names.add(name(call.tlsSession()));
                    return builderEcho(call);
                }))) {
            SslContext client = GrpcSslContexts.forClient()
                    .trustManager(certificate.getCertificate())
                    .keyManager(clientCertificate.getKeyPair().getPrivate(), clientCertificate.getCertificatePath())
                    .build();
            var channel = port.channel(b -> b.useTransportSecurity().sslContext(client));
            ClientCalls.blockingUnaryCall(
                    channel,
                    Bytes.method("Who", io.grpc.MethodDescriptor.MethodType.UNARY),
                    CallOptions.DEFAULT.withDeadlineAfter(60, TimeUnit.SECONDS),
                    new byte[1]);
            assertThat(names.poll(60, TimeUnit.SECONDS)).isEqualTo("CN=alice");
        }
    }

    private static RawCall.Listener builderEcho(RawCall call) {
        return new EchoHandlers().unary(call, new io.netty.handler.codec.http2.DefaultHttp2Headers());
    }

    private static String name(@org.jspecify.annotations.Nullable SSLSession session) {
        try {
            return ((X509Certificate) Objects.requireNonNull(session).getPeerCertificates()[0])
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

    /** Serves with the certificate of now and notes whom it is told of. */
    private final class Noting implements WireTls {
        final LinkedBlockingQueue<Throwable> refused = new LinkedBlockingQueue<>();

        @Override
        public SslContext context() {
            return serverContext();
        }

        @Override
        public void refused(SocketAddress client, String serverName, Throwable cause) {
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
                // What an endpoint says before it closes is not of interest.
            }
        } catch (SocketException e) {
            assertThat(e).hasMessageContaining("reset");
        }
    }

    private static Socket connect(TestPort port) throws IOException {
        return new Socket(port.address().getAddress(), port.address().getPort());
    }

    @Test
    void a_plaintext_client_is_turned_away_and_others_are_served() throws Exception {
        var tls = new Noting();
        try (var port = TestPort.open(Encryption.REQUIRED, tls, builder -> builder);
                var socket = connect(port)) {
            socket.getOutputStream().write(Bytes.of("GET / HTTP/1.1\r\nhost: x\r\n\r\n"));
            readToEnd(socket);
            assertThat(tls.next()).isInstanceOf(NotSslRecordException.class);
            assertGrpcWorks(port, certificate);
        }
    }

    /** Netty's exception shows it in hexadecimal where Java's own TLS is used, as for some kinds of keys. */
    @Test
    void what_a_plaintext_client_sent_is_in_no_log_line() throws Exception {
        var logger = (Logger) LoggerFactory.getLogger("dev.nightjar.wire");
        var lines = new ListAppender<ILoggingEvent>();
        lines.start();
        logger.addAppender(lines);
        logger.setLevel(Level.DEBUG);
        try (var port = TestPort.open(Encryption.REQUIRED, () -> serverContext(SslProvider.JDK), builder -> builder);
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
    void a_tls_client_of_a_plaintext_port_is_turned_away_at_once() throws Exception {
        try (var port = TestPort.open();
                var socket = connect(port)) {
            socket.getOutputStream().write(helloStart());
            readToEnd(socket);
        }
    }

    @Test
    void a_client_that_goes_away_within_the_handshake_is_no_refusal() throws Exception {
        var tls = new Noting();
        try (var port = TestPort.open(Encryption.REQUIRED, tls, builder -> builder)) {
            try (var socket = connect(port)) {
                socket.getOutputStream().write(helloStart());
            }
            try (var socket = connect(port)) {
                socket.getOutputStream().write(Bytes.of("hello"));
                readToEnd(socket);
            }
            assertThat(tls.next()).isInstanceOf(NotSslRecordException.class);
        }
    }

    @Test
    void one_port_speaks_plaintext_and_tls() throws Exception {
        try (var port = TestPort.open(Encryption.OPTIONAL, this::serverContext, builder -> builder)) {
            assertGrpcWorks(port, certificate);
            byte[] answer = ClientCalls.blockingUnaryCall(
                    port.channel(),
                    Bytes.UNARY,
                    CallOptions.DEFAULT.withDeadlineAfter(60, TimeUnit.SECONDS),
                    new byte[10]);
            assertThat(answer).hasSize(10);
        }
    }

    /** The beginning of a record that announces more than ever comes. */
    private static byte[] helloStart() {
        return new byte[] {0x16, 3, 1, 2, 0, 1, 0, 1, (byte) 0xfc, 3, 3};
    }

    /** The whole first message of a client. */
    private static byte[] hello() throws Exception {
        SSLEngine engine = SSLContext.getDefault().createSSLEngine();
        engine.setUseClientMode(true);
        ByteBuffer message = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
        engine.wrap(ByteBuffer.allocate(0), message);
        return Arrays.copyOf(message.array(), message.position());
    }

    @Test
    void thousands_that_stop_within_the_handshake_or_before_it_leave_room_for_others() throws Exception {
        var sockets = new ArrayList<Socket>();
        byte[] hello = hello();
        SslContext context = serverContext();
        try (var port = TestPort.open(Encryption.OPTIONAL, () -> context, builder -> builder.limits(few(500)))) {
            for (int i = 0; i < 3000; i++) {
                Socket socket = connect(port);
                sockets.add(socket);
                if (i % 3 > 0) {
                    socket.getOutputStream().write(i % 3 == 1 ? helloStart() : hello);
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

    private static WireLimits few(int connections) {
        WireLimits defaults = WireLimits.defaults();
        return new WireLimits(
                defaults.maxMessageBytes(),
                defaults.maxHeaderListBytes(),
                defaults.maxConcurrentStreams(),
                connections,
                defaults.keepaliveMinTime(),
                defaults.keepaliveInterval(),
                defaults.keepaliveTimeout(),
                defaults.streamQueueBytes(),
                defaults.unreadBytes());
    }

    @Test
    void whoever_does_not_speak_in_time_is_closed_and_who_has_spoken_is_not() throws Exception {
        PortTuning defaults = PortTuning.defaults();
        var hasty = new PortTuning(
                new PendingHandshakes.Limits(Duration.ofMillis(500), 100),
                defaults.headerTimeout(),
                defaults.answers(),
                defaults.rstFrames());
        try (var port = TestPort.open(Encryption.OPTIONAL, this::serverContext, builder -> builder.tuning(hasty));
                var speaking = connect(port);
                var silent = connect(port);
                var halfway = connect(port)) {
            speaking.getOutputStream().write(Bytes.of("GET / HT"));
            halfway.getOutputStream().write(helloStart());
            readToEnd(silent);
            readToEnd(halfway);
            speaking.getOutputStream().write(Bytes.of("TP/1.1\r\nhost: x\r\n\r\n"));
            speaking.setSoTimeout(60_000);
            assertThat(speaking.getInputStream().read()).isEqualTo('H');
        }
    }
}
