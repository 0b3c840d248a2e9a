/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import dev.nightjar.base.tls.Pem;
import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.TlsConfig;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.outbound.SimpleHttpClient;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.server.WireServer.Encryption;
import dev.nightjar.wire.testing.LogCapture;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.OpenSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.CertificateBuilder.Algorithm;
import io.netty.pkitesting.CertificateBuilder.KeyUsage;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SNIServerName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.StandardConstants;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import org.slf4j.event.KeyValuePair;

/** Tests TLS handshakes over real sockets. The test server responds with the client's common name. */
@Timeout(120)
@Tag("full")
final class TlsEndpointTest {
    private static final Logger LOG = (Logger) LoggerFactory.getLogger(TlsEndpoint.class);

    @TempDir
    Path directory;

    @RegisterExtension
    final LogCapture hints = LogCapture.of(ProviderHint.class);

    private final BlockingQueue<String> log = new LinkedBlockingQueue<>();
    private final EventLoops loops = EventLoops.create(1);
    private final Map<String, String> flags = new HashMap<>();
    private final AppenderBase<ILoggingEvent> appender = new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
            List<KeyValuePair> fields = event.getKeyValuePairs();
            log.add(event.getMessage() + " "
                    + (fields == null ? List.<KeyValuePair>of() : fields)
                            .stream()
                                    .map(pair -> pair.key + "=" + pair.value)
                                    .filter(pair -> !pair.startsWith("remote-addr="))
                                    .collect(Collectors.joining(" ")));
        }
    };

    private X509Bundle authority;
    private volatile Duration clockOffset = Duration.ZERO;
    private @Nullable WireServer server;

    TlsEndpointTest() throws Exception {
        authority = Certificates.authority("ca");
    }

    @BeforeEach
    void startLog() {
        appender.start();
        LOG.addAppender(appender);
    }

    @AfterEach
    void stop() {
        if (server != null) {
            server.shutdown(Duration.ZERO).join();
        }
        loops.close();
        LOG.detachAppender(appender);
    }

    private String file(String name, String text) throws IOException {
        return Certificates.write(directory.resolve(name), text).toString();
    }

    private void writeCertificate(X509Bundle certificate) throws IOException {
        flags.put("key-file", file("key.pem", certificate.getPrivateKeyPEM()));
        flags.put("cert-file", file("cert.pem", certificate.getCertificatePathPEM()));
    }

    private TlsConfig config() throws Exception {
        return ServerConfig.of(flags).client().tls();
    }

    private void serve() throws Exception {
        if (!flags.containsKey("cert-file")) {
            writeCertificate(Certificates.server(authority));
        }
        serve(config());
    }

    private void serve(TlsConfig config) throws Exception {
        server = WireServer.builder(loops)
                .listen(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), Encryption.REQUIRED)
                .tls(TlsEndpoint.open(
                        config, TlsEndpoint.Side.CLIENT, () -> Instant.now().plus(clockOffset)))
                .http(exchange -> exchange.respond(
                        200,
                        "text/plain",
                        Objects.requireNonNull(exchange.tlsSession())
                                .clientName()
                                .getBytes(StandardCharsets.UTF_8),
                        Map.of()))
                .start();
    }

    private InetSocketAddress address() {
        return (InetSocketAddress) Objects.requireNonNull(server).addresses().getFirst();
    }

    /**
     * Returns the response body, or throws if the client is rejected. With TLS 1.3 the client notices that only after
     * it has written.
     */
    private String request(@Nullable X509Bundle client, String protocol) throws Exception {
        var context = Certificates.context(authority.getCertificate(), client);
        return exchange(
                (SSLSocket) context.getSocketFactory()
                        .createSocket(address().getAddress(), address().getPort()),
                protocol);
    }

    private static String exchange(SSLSocket connected, String... protocols) throws IOException {
        try (SSLSocket socket = connected) {
            socket.setSoTimeout(60_000);
            socket.setEnabledProtocols(protocols);
            socket.getOutputStream()
                    .write("GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n"
                            .getBytes(StandardCharsets.US_ASCII));
            String response = new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (response.isEmpty()) {
                throw new IOException("no response");
            }
            return response.substring(response.indexOf("\r\n\r\n") + 4);
        }
    }

    private String request(@Nullable X509Bundle client) throws Exception {
        return request(client, "TLSv1.3");
    }

    private void assertRejected(@Nullable X509Bundle client, String reason) throws Exception {
        for (String protocol : new String[] {"TLSv1.2", "TLSv1.3"}) {
            assertThatThrownBy(() -> request(client, protocol)).isInstanceOf(IOException.class);
            assertThat(log.poll(60, TimeUnit.SECONDS))
                    .startsWith("rejected connection on client endpoint ")
                    .contains(reason);
        }
    }

    @Test
    void without_a_client_ca_all_clients_are_accepted_anonymously() throws Exception {
        serve();
        assertThat(request(null)).isEmpty();
        assertThat(request(Certificates.client(authority, "alice"))).isEmpty();
    }

    @Test
    void with_a_client_ca_only_its_valid_certificates_are_accepted() throws Exception {
        flags.put("trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        serve();
        X509Bundle alice = Certificates.client(authority, "alice");
        assertThat(request(alice)).isEqualTo("alice");
        assertThat(request(alice, "TLSv1.2")).isEqualTo("alice");
        assertRejected(null, "error=");
        String expectedReason = "dns-names=[alice.example] error=tls: failed to verify certificate: ";
        assertRejected(Certificates.client(Certificates.authority("ca"), "alice"), expectedReason);
        assertRejected(Certificates.expiredClient(authority, "alice"), expectedReason);
        assertThat(request(alice)).isEqualTo("alice");
    }

    private SSLSocket connect(SSLContext context) throws IOException {
        return (SSLSocket)
                context.getSocketFactory().createSocket("localhost", address().getPort());
    }

    @ParameterizedTest
    @CsvSource({"auto, TLSv1.2", "auto, TLSv1.3", "jdk, TLSv1.2", "jdk, TLSv1.3"})
    void resumed_session_keeps_its_common_name_until_a_reload_rejects_it(String provider, String protocol)
            throws Exception {
        X509Bundle alice = Certificates.client(authority, "alice");
        Path list = Certificates.write(directory.resolve("crl"), Certificates.crl(authority.getCertificate()));
        flags.put("client-crl-file", list.toString());
        flags.put("trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        flags.put("tls-provider", provider);
        serve();
        var revoked = Certificates.context(authority.getCertificate(), alice);
        assertResumes(revoked, protocol, "alice");
        Certificates.write(list, Certificates.crl(alice.getCertificate()));
        assertThatThrownBy(() -> exchange(connect(revoked), protocol)).isInstanceOf(IOException.class);

        var distrusted = Certificates.context(authority.getCertificate(), Certificates.client(authority, "bob"));
        assertResumes(distrusted, protocol, "bob");
        flags.put("trusted-ca-file", file("ca.pem", Certificates.authority("ca").getCertificatePEM()));
        assertThatThrownBy(() -> exchange(connect(distrusted), protocol)).isInstanceOf(IOException.class);
        assertThat(hints.messages()).isEmpty();
    }

    private void assertResumes(SSLContext client, String protocol, String name) throws IOException {
        SSLSocket first = connect(client);
        assertThat(exchange(first, protocol)).isEqualTo(name);
        SSLSocket second = connect(client);
        assertThat(exchange(second, protocol)).isEqualTo(name);
        assertThat(second.getSession().getCreationTime())
                .isEqualTo(first.getSession().getCreationTime());
    }

    /** TLS 1.2 sends session IDs in the clear. Another cipher suite makes the server find the session but not resume it. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void client_that_offers_the_session_id_of_another_keeps_its_own_name() throws Exception {
        flags.put("trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        flags.put("tls-max-version", "TLS1.2");
        serve();
        SSLSocket root =
                connect(Certificates.context(authority.getCertificate(), Certificates.client(authority, "root")));
        root.setEnabledCipherSuites(new String[] {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"});
        byte[] sessionId = root.getSession().getId();
        assertThat(sessionId).hasSize(32);
        assertThat(exchange(root, "TLSv1.2")).isEqualTo("root");

        // A JDK client that offers TLS 1.3 sends a random session ID.
        var random = new SecureRandom() {
            private static final long serialVersionUID = 1;

            @Override
            public void nextBytes(byte[] bytes) {
                super.nextBytes(bytes);
                if (bytes.length == sessionId.length) {
                    System.arraycopy(sessionId, 0, bytes, 0, bytes.length);
                }
            }
        };
        SSLSocket mallory = connect(
                Certificates.context(authority.getCertificate(), Certificates.client(authority, "mallory"), random));
        mallory.setEnabledCipherSuites(
                new String[] {"TLS_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"});
        assertThat(exchange(mallory, "TLSv1.3", "TLSv1.2")).isEqualTo("mallory");
    }

    static Stream<Arguments> unsupportedCertificates() {
        return Stream.of("Ed25519", "P-521", "RSA key usage", "EC key usage")
                .flatMap(kind -> Stream.of(Arguments.of(kind, "1.2"), Arguments.of(kind, "1.3")));
    }

    private X509Bundle unsupported(String kind) throws Exception {
        return switch (kind) {
            case "Ed25519" -> Certificates.server(authority, Algorithm.ed25519, KeyUsage.digitalSignature);
            case "P-521" -> Certificates.p521(authority);
            case "RSA key usage" -> Certificates.server(authority, Algorithm.rsa2048, KeyUsage.keyEncipherment);
            default -> Certificates.server(authority, Algorithm.ecp256, KeyUsage.keyAgreement);
        };
    }

    @ParameterizedTest
    @MethodSource("unsupportedCertificates")
    @EnabledOnOs(OS.LINUX)
    void listener_logs_the_flag_that_makes_it_accept_a_certificate(String kind, String version) throws Exception {
        flags.put("trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        serve();
        X509Bundle client = unsupported(kind);
        for (int i = 0; i < 2; i++) {
            assertThatThrownBy(() -> request(client, "TLSv" + version)).isInstanceOf(IOException.class);
            assertThat(log.take()).startsWith("rejected connection on client endpoint");
        }
        assertThat(hints.messages()).singleElement().asString().contains("--tls-provider=jdk");

        Objects.requireNonNull(server).shutdown(Duration.ZERO).join();
        flags.put("tls-provider", "jdk");
        serve();
        assertThat(request(client, "TLSv" + version)).isEqualTo("server");
    }

    @ParameterizedTest
    @MethodSource("unsupportedCertificates")
    @EnabledOnOs(OS.LINUX)
    void dialer_logs_the_flag_that_makes_it_accept_a_certificate(String kind, String version) throws Exception {
        flags.put("peer-trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        flags.put("tls-max-version", "TLS" + version);
        writeCertificate(unsupported(kind));
        serve();
        SimpleHttpClient client = new SimpleHttpClient(loops, Runnable::run, 1024);
        SslContext tls = dialer();
        for (int i = 0; i < 3; i++) {
            assertThatThrownBy(() -> client.get(address(), tls, "/").get()).isInstanceOf(ExecutionException.class);
        }
        assertThat(hints.messages()).singleElement().asString().contains("--tls-provider=jdk");

        flags.put("tls-provider", "jdk");
        assertThat(client.get(address(), dialer(), "/").get().status()).isEqualTo(200);
    }

    /** The peer checks the certificate's names after the handshake, and then only closes the connection. */
    @Test
    void dialer_whose_certificate_is_for_another_host_is_referred_to_the_peers_log() throws Exception {
        X509Bundle valid = Certificates.server(authority);
        flags.put("peer-key-file", file("key.pem", valid.getPrivateKeyPEM()));
        flags.put("peer-cert-file", file("cert.pem", valid.getCertificatePathPEM()));
        flags.put("peer-trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        serve(ServerConfig.of(flags).peer().tls());
        X509Bundle other = Certificates.of(authority, "other.invalid");
        flags.put("peer-key-file", file("other-key.pem", other.getPrivateKeyPEM()));
        flags.put("peer-cert-file", file("other-cert.pem", other.getCertificatePathPEM()));
        SimpleHttpClient client = new SimpleHttpClient(loops, Runnable::run, 1024);
        assertThatThrownBy(() -> client.get(address(), dialer(), "/").get())
                .rootCause()
                .hasMessageContaining("rejected this member's certificate");
        assertThat(log.take()).contains("other.invalid");
    }

    private SslContext dialer() throws Exception {
        return TlsEndpoint.openForPeers(ServerConfig.of(flags).peer().outbound())
                .clientContext();
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void reload_selects_the_provider_for_the_new_certificate() throws Exception {
        flags.put("trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        serve();
        TlsEndpoint endpoint = TlsEndpoint.open(config(), TlsEndpoint.Side.CLIENT);
        assertThat(endpoint.context()).isInstanceOf(OpenSslContext.class);
        writeCertificate(unsupported("Ed25519"));
        assertThat(endpoint.context()).isInstanceOf(JdkSslContext.class);
        assertThat(request(unsupported("Ed25519"))).isEqualTo("server");
        writeCertificate(Certificates.server(authority));
        assertThat(endpoint.context()).isInstanceOf(OpenSslContext.class);
    }

    @ParameterizedTest
    @CsvSource({
        "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLSv1.3",
        "'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_RC4_128_SHA', TLSv1.2",
        "'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256', TLSv1.2"
    })
    void cipher_suites_that_boringssl_cannot_use_do_not_prevent_connections(String suites, String protocol)
            throws Exception {
        flags.put("cipher-suites", suites);
        serve();
        assertThat(request(null, protocol)).isEmpty();
    }

    @Test
    void min_version_rejects_tls_1_2() throws Exception {
        flags.put("trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        flags.put("tls-min-version", "TLS1.3");
        serve();
        X509Bundle alice = Certificates.client(authority, "alice");
        assertThat(request(alice)).isEqualTo("alice");
        assertThatThrownBy(() -> request(alice, "TLSv1.2")).isInstanceOf(IOException.class);
    }

    @Test
    void chain_of_more_than_32_kib_is_rejected() throws Exception {
        flags.put("trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        serve();
        X509Bundle large = Certificates.clientBuilder("alice")
                .addExtensionOctetString("1.2.3.4", false, new byte[32 << 10])
                .buildIssuedBy(authority);
        assertRejected(large, "error=");
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void boringssl_accepts_host_names_with_underscores() throws Exception {
        String host = "stack_etcd.stack_default";
        writeCertificate(Certificates.of(authority, host));
        flags.put("peer-trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        flags.put("trusted-ca-file", flags.get("peer-trusted-ca-file"));
        flags.put("peer-cert-file", flags.get("cert-file"));
        flags.put("peer-key-file", flags.get("key-file"));
        serve();
        var named = new InetSocketAddress(
                InetAddress.getByAddress(host, address().getAddress().getAddress()),
                address().getPort());
        SimpleHttpClient client = new SimpleHttpClient(loops, Runnable::run, 1024);
        assertThat(client.get(named, dialer(), "/").get().body()).isEqualTo(host);

        SSLSocket socket =
                connect(Certificates.context(authority.getCertificate(), Certificates.client(authority, "alice")));
        SSLParameters parameters = socket.getSSLParameters();
        parameters.setServerNames(List.of(
                new SNIServerName(StandardConstants.SNI_HOST_NAME, host.getBytes(StandardCharsets.US_ASCII)) {}));
        socket.setSSLParameters(parameters);
        assertThat(exchange(socket, "TLSv1.3")).isEqualTo("alice");
    }

    @Test
    void server_only_intermediate_cannot_issue_client_certificates() throws Exception {
        flags.put("trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        serve();
        X509Bundle limited = intermediate().addExtendedKeyUsageServerAuth().buildIssuedBy(authority);
        assertRejected(Certificates.client(limited, "root"), "x509: certificate specifies an incompatible key usage");
    }

    @ParameterizedTest
    @CsvSource({"auto, TLSv1.2", "auto, TLSv1.3", "jdk, TLSv1.2", "jdk, TLSv1.3"})
    void session_cannot_be_resumed_after_its_ca_has_expired(String provider, String protocol) throws Exception {
        flags.put("tls-provider", provider);
        X509Bundle expiring = intermediate()
                .subject("CN=expiring")
                .notAfter(Instant.now().plus(Duration.ofHours(1)))
                .buildSelfSigned();
        flags.put("trusted-ca-file", file("ca.pem", expiring.getCertificatePEM()));
        serve();
        X509Bundle alice = Certificates.client(intermediate().buildIssuedBy(expiring), "alice");
        SSLSocketFactory sockets =
                Certificates.context(authority.getCertificate(), alice).getSocketFactory();
        int port = address().getPort();
        for (int i = 0; i < 3; i++) {
            assertThat(exchange((SSLSocket) sockets.createSocket("localhost", port), protocol))
                    .isEqualTo("alice");
        }
        clockOffset = Duration.ofHours(2);
        assertThatThrownBy(() -> exchange((SSLSocket) sockets.createSocket("localhost", port), protocol))
                .isInstanceOf(IOException.class);
        assertThat(log.poll(60, TimeUnit.SECONDS)).contains("x509: certificate has expired or is not yet valid");
    }

    @ParameterizedTest
    @ValueSource(strings = {"127.0.0.1", "localhost"})
    @EnabledOnOs(OS.LINUX) // 127.0.0.2 is a local address only on Linux
    void peer_session_resumes_only_from_the_certificates_address(String name) throws Exception {
        X509Bundle certificate = Certificates.server(authority);
        flags.put("peer-key-file", file("key.pem", certificate.getPrivateKeyPEM()));
        flags.put("peer-cert-file", file("cert.pem", certificate.getCertificatePathPEM()));
        flags.put("peer-trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        serve(ServerConfig.of(flags).peer().tls());
        SSLSocketFactory sockets = Certificates.context(authority.getCertificate(), Certificates.of(authority, name))
                .getSocketFactory();
        int port = address().getPort();
        for (int i = 0; i < 3; i++) {
            assertThat(exchange((SSLSocket) sockets.createSocket("127.0.0.1", port), "TLSv1.3"))
                    .isEqualTo(name);
        }
        var fromOtherAddress =
                (SSLSocket) sockets.createSocket("127.0.0.1", port, InetAddress.ofLiteral("127.0.0.2"), 0);
        assertThatThrownBy(() -> exchange(fromOtherAddress, "TLSv1.3")).isInstanceOf(IOException.class);
        assertThat(log.poll(60, TimeUnit.SECONDS)).contains("127.0.0.2");
    }

    @ParameterizedTest
    @CsvSource({"ecp256, TLS1.2", "ecp256, TLS1.3", "ed25519, TLS1.2", "ed25519, TLS1.3"})
    void peer_reconnects_when_the_chain_has_an_intermediate(Algorithm key, String version) throws Exception {
        authority = Certificates.authority("ca", key);
        X509Bundle certificate = Certificates.server(intermediate().buildIssuedBy(authority));
        flags.put("peer-key-file", file("key.pem", certificate.getPrivateKeyPEM()));
        flags.put("peer-cert-file", file("cert.pem", certificate.getCertificatePathPEM()));
        flags.put("peer-trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        flags.put("tls-max-version", version);
        ServerConfig config = ServerConfig.of(flags);
        serve(config.peer().tls());
        SslContext tls = TlsEndpoint.openForPeers(config.peer().outbound()).clientContext();
        SimpleHttpClient client = new SimpleHttpClient(loops, Runnable::run, 1024);
        for (int i = 0; i < 4; i++) {
            assertThat(client.get(address(), tls, "/").get().body()).isEqualTo("server");
        }
    }

    private static CertificateBuilder intermediate() {
        return new CertificateBuilder()
                .subject("CN=intermediate")
                .setIsCertificateAuthority(true)
                .ecp256();
    }

    /** Each letter is a PEM block: key, leaf, its issuer, that one's issuer, root, or an unrelated certificate. */
    @ParameterizedTest
    @ValueSource(strings = {"kl21", "kl12", "lr12k", "lk2211", "kll21", "klu21"})
    void certificates_after_the_first_may_be_in_any_order(String layout) throws Exception {
        writeCombinedFile(layout);
        serve();
        assertThat(request(null)).isEmpty();
        Objects.requireNonNull(server).shutdown(Duration.ZERO).join();
        assertPeersConnect();
    }

    @Test
    void error_says_that_the_certificate_of_the_key_must_be_first() throws Exception {
        writeCombinedFile("k12l");
        assertOpenFails("tls: private key does not match public key; move the key's certificate to the start of "
                + flags.get("cert-file"));
    }

    private void writeCombinedFile(String layout) throws Exception {
        X509Bundle upper = intermediate().subject("CN=upper").buildIssuedBy(authority);
        X509Bundle lower = intermediate().buildIssuedBy(upper);
        X509Bundle leaf = Certificates.server(lower);
        Map<Character, String> blocks = Map.of(
                'k', leaf.getPrivateKeyPEM(),
                'l', leaf.getCertificatePEM(),
                '2', lower.getCertificatePEM(),
                '1', upper.getCertificatePEM(),
                'r', authority.getCertificatePEM(),
                'u', Certificates.authority("unrelated").getCertificatePEM());
        String pem = layout.chars().mapToObj(block -> blocks.get((char) block)).collect(Collectors.joining("text\n"));
        flags.put("cert-file", file("combined.pem", pem));
        flags.put("key-file", flags.get("cert-file"));
    }

    @ParameterizedTest
    @CsvSource({
        "rsa2048, keyEncipherment",
        "ecp256, keyEncipherment",
        "ecp256, keyAgreement",
        "ecp384, digitalSignature",
        "ed25519, digitalSignature"
    })
    void key_usage_of_the_leaf_is_ignored(Algorithm key, KeyUsage usage) throws Exception {
        writeCertificate(Certificates.serverBuilder()
                .algorithm(key)
                .setKeyUsage(true, usage)
                .buildIssuedBy(authority));
        assertPeersConnect();
    }

    /** Uses the client port's certificate on both sides of a peer connection, with each TLS version. */
    private void assertPeersConnect() throws Exception {
        flags.put("peer-cert-file", flags.get("cert-file"));
        flags.put("peer-key-file", flags.get("key-file"));
        flags.put("peer-trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        serve(ServerConfig.of(flags).peer().tls());
        SimpleHttpClient client = new SimpleHttpClient(loops, Runnable::run, 1024);
        for (String version : List.of("TLS1.2", "TLS1.3")) {
            flags.put("tls-max-version", version);
            SslContext tls = TlsEndpoint.openForPeers(
                            ServerConfig.of(flags).peer().outbound())
                    .clientContext();
            assertThat(client.get(address(), tls, "/").get().body()).isEqualTo("server");
        }
    }

    @Test
    void ed25519_keys_are_supported() throws Exception {
        authority = new CertificateBuilder()
                .subject("CN=ca")
                .setIsCertificateAuthority(true)
                .algorithm(Algorithm.ed25519)
                .buildSelfSigned();
        flags.put("trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        writeCertificate(
                Certificates.serverBuilder().algorithm(Algorithm.ed25519).buildIssuedBy(authority));
        serve();
        assertThat(request(Certificates.clientBuilder("alice")
                        .algorithm(Algorithm.ecp384)
                        .buildIssuedBy(authority)))
                .isEqualTo("alice");
        assertThat(request(Certificates.clientBuilder("bob")
                        .algorithm(Algorithm.ed25519)
                        .buildIssuedBy(authority)))
                .isEqualTo("bob");
    }

    @Test
    void revocation_takes_effect_when_the_crl_changes() throws Exception {
        X509Bundle alice = Certificates.client(authority, "alice");
        X509Bundle bob = Certificates.client(authority, "bob");
        Path list = Certificates.write(directory.resolve("crl"), Certificates.crl(alice.getCertificate()));
        flags.put("trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        flags.put("client-crl-file", list.toString());
        serve();
        String serial = alice.getCertificate().getSerialNumber().toString(16);
        assertRejected(alice, "dns-names=[alice.example] error=transport: certificate serial " + serial + " revoked");
        assertThat(request(bob, "TLSv1.2")).isEqualTo("bob");
        Certificates.write(list, Certificates.crl(alice.getCertificate(), bob.getCertificate()));
        assertThatThrownBy(() -> request(bob, "TLSv1.2")).isInstanceOf(IOException.class);
        assertThat(log.take()).startsWith("reloaded TLS files");
    }

    @Test
    void client_certificate_must_match_an_allowed_hostname() throws Exception {
        flags.put("trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        flags.put("client-cert-allowed-hostname", "carol.example,alice.example");
        serve();
        assertThat(request(Certificates.client(authority, "alice"))).isEqualTo("alice");
        assertRejected(Certificates.client(authority, "bob"), "error=client certificate authentication failed");
    }

    @Test
    void changed_certificate_is_reloaded_and_an_invalid_one_is_ignored() throws Exception {
        serve();
        Files.writeString(directory.resolve("cert.pem"), "-----BEGIN CERTIFICATE-----\nMIIB");
        assertThat(request(null)).isEmpty();
        assertThat(request(null)).isEmpty();
        assertThat(log.take()).startsWith("failed to reload TLS files");
        X509Bundle old = authority;
        authority = Certificates.authority("new");
        writeCertificate(Certificates.server(authority));
        assertThat(request(null)).isEmpty();
        assertThat(log.take()).as("the failure is logged only once").startsWith("reloaded TLS files");
        authority = old;
        assertThatThrownBy(() -> request(null)).isInstanceOf(IOException.class);
    }

    @Test
    void tls_1_1_is_rejected() throws Exception {
        serve();
        // A TLS 1.1 ClientHello in a TLS 1.0 record: random bytes, no session, one cipher suite, no compression.
        byte[] hello = HexFormat.of().parseHex("160301002d" + "01000029" + "0302" + "07".repeat(32) + "000002c0090100");
        try (var socket = new Socket(address().getAddress(), address().getPort())) {
            socket.setSoTimeout(60_000);
            socket.getOutputStream().write(hello);
            byte[] alert = socket.getInputStream().readNBytes(7);
            assertThat(alert).startsWith(0x15).endsWith(2, 70);
        }
        assertThat(log.take()).startsWith("rejected connection on client endpoint ");
    }

    @Test
    void plaintext_request_is_rejected_and_its_content_is_not_logged() throws Exception {
        serve();
        try (var socket = new Socket(address().getAddress(), address().getPort())) {
            socket.getOutputStream().write("GET /?secret HTTP/1.1\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            assertThat(log.take())
                    .isEqualTo("rejected connection on client endpoint"
                            + " server-name= error=tls: first record does not look like a TLS handshake");
        }
    }

    @Test
    void rejection_is_logged_with_the_requested_server_name() throws Exception {
        flags.put("trusted-ca-file", file("ca.pem", authority.getCertificatePEM()));
        serve();
        for (String protocol : List.of("TLSv1.2", "TLSv1.3")) {
            var context = Certificates.context(authority.getCertificate(), null);
            var socket = (SSLSocket) context.getSocketFactory()
                    .createSocket(address().getAddress(), address().getPort());
            SSLParameters parameters = socket.getSSLParameters();
            parameters.setServerNames(List.of(new SNIHostName("db.example")));
            socket.setSSLParameters(parameters);
            assertThatThrownBy(() -> exchange(socket, protocol)).isInstanceOf(IOException.class);
            assertThat(log.poll(60, TimeUnit.SECONDS))
                    .startsWith("rejected connection on client endpoint server-name=db.example error=");
        }
    }

    @Test
    void peer_listener_logs_its_own_rejection_message() throws Exception {
        writeCertificate(Certificates.server(authority));
        TlsEndpoint.open(config(), TlsEndpoint.Side.PEER)
                .onHandshakeFailed(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 1), "", new IOException("no"));
        assertThat(log.take()).isEqualTo("rejected connection on peer endpoint server-name= error=no");
    }

    @Test
    void versions_and_cipher_suites_are_configurable() throws Exception {
        flags.put("tls-max-version", "TLS1.2");
        flags.put("cipher-suites", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256");
        serve();
        assertThat(request(null, "TLSv1.2")).isEmpty();
        assertThatThrownBy(() -> request(null, "TLSv1.3")).isInstanceOf(IOException.class);
        var context = Certificates.context(authority.getCertificate(), null);
        var socket = (SSLSocket) context.getSocketFactory()
                .createSocket(address().getAddress(), address().getPort());
        socket.setEnabledCipherSuites(new String[] {"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"});
        assertThatThrownBy(() -> exchange(socket, "TLSv1.2")).isInstanceOf(IOException.class);
    }

    @Test
    void rsa_key_must_match_the_certificate_and_be_intact() throws Exception {
        X509Bundle certificate = Certificates.serverBuilder().rsa2048().buildIssuedBy(authority);
        writeCertificate(certificate);
        serve();
        X509Bundle other = Certificates.serverBuilder().rsa2048().buildIssuedBy(authority);
        flags.put("key-file", file("key.pem", other.getPrivateKeyPEM()));
        assertOpenFails("tls: private key does not match public key");

        // The key ends with five numbers of about 130 bytes: the primes, their exponents and the CRT coefficient.
        for (int fromEnd = 65; fromEnd < 5 * 130; fromEnd += 130) {
            byte[] damaged = certificate.getKeyPair().getPrivate().getEncoded();
            damaged[damaged.length - fromEnd] ^= 1;
            flags.put("key-file", file("key.pem", Pem.encode("PRIVATE KEY", damaged)));
            assertOpenFails("tls: private key does not match public key");
        }
    }

    @Test
    void error_names_the_invalid_file() throws Exception {
        X509Bundle certificate = Certificates.server(authority);
        flags.put("cert-file", file("cert.pem", certificate.getCertificatePathPEM()));
        assertOpenFails("KeyFile and CertFile must both be present[key: , cert: " + flags.get("cert-file") + "]");
        flags.put("key-file", file("key.pem", Certificates.server(authority).getPrivateKeyPEM()));
        assertOpenFails("tls: private key does not match public key");
        flags.put("key-file", "nowhere");
        assertOpenFails("open nowhere: no such file or directory");
        flags.put("key-file", flags.get("cert-file"));
        assertOpenFails(flags.get("cert-file") + ": no unencrypted PEM private key found");
        flags.put("key-file", file("key.pem", certificate.getPrivateKeyPEM()));
        flags.put("trusted-ca-file", flags.get("key-file"));
        assertOpenFails(flags.get("key-file") + ": no PEM certificate found");
    }

    private void assertOpenFails(String message) {
        assertThatThrownBy(() -> TlsEndpoint.open(config(), TlsEndpoint.Side.CLIENT))
                .isInstanceOf(TlsFilesException.class)
                .hasMessage(message);
    }
}
