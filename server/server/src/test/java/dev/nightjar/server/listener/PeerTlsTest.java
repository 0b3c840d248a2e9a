/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.listener;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.config.ServerConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.network.tls.Certificates;
import dev.nightjar.network.tls.TlsEndpoint;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerException;
import dev.nightjar.peer.TestPeers;
import dev.nightjar.peer.TestPeers.Peer;
import dev.nightjar.wire.testing.LogCapture;
import dev.nightjar.wire.testing.Polling;
import io.netty.handler.ssl.OpenSslContext;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.CertificateBuilder.Algorithm;
import io.netty.pkitesting.CertificateBuilder.KeyUsage;
import io.netty.pkitesting.X509Bundle;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the peer TLS flags on real connections. */
@Timeout(120)
@Tag("full")
class PeerTlsTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @TempDir
    Path directory;

    @RegisterExtension
    final LogCapture rejections = LogCapture.of(TlsEndpoint.class);

    private final TestPeers peers = new TestPeers();
    private long members;

    @AfterEach
    void close() {
        peers.close();
    }

    private String file(String name, String text) throws Exception {
        return Certificates.write(directory.resolve(name), text).toString();
    }

    private Map<String, String> tlsFlags(X509Bundle certificate, X509Bundle trusted) throws Exception {
        String name = "member" + members;
        return new HashMap<>(Map.of(
                "peer-cert-file", file(name + ".crt", certificate.getCertificatePathPEM()),
                "peer-key-file", file(name + ".key", certificate.getPrivateKeyPEM()),
                "peer-trusted-ca-file", file(name + ".ca", trusted.getCertificatePEM()),
                "peer-client-cert-auth", "true"));
    }

    private Peer start(Map<String, String> flags) throws Exception {
        ServerConfig config = ServerConfig.of(flags);
        TlsEndpoint port = ListenerTls.open(
                config.peer().tls(),
                TlsEndpoint.Side.PEER,
                config.peer().listenUrls(),
                directory.resolve("fixtures" + members));
        members++;
        Peer peer = peers.start(
                TestPeers.CLUSTER,
                new MemberId(members),
                port,
                TlsEndpoint.openForPeers(config.peer().outbound())::clientContext);
        peer.network().serve(PeerChannel.LOG, (from, request) -> CompletableFuture.completedFuture(request));
        return peer;
    }

    private static void assertReachable(Peer from, long to) throws Exception {
        ByteBuffer request = ByteBuffer.allocate(100_000);
        assertThat(from.network()
                        .send(new MemberId(to), PeerChannel.LOG, request, TIMEOUT)
                        .get(60, TimeUnit.SECONDS))
                .isEqualTo(request);
    }

    private static void assertUnreachable(Peer from, long to, String reason) {
        assertThatThrownBy(() -> from.network()
                        .send(new MemberId(to), PeerChannel.LOG, ByteBuffer.allocate(1), TIMEOUT)
                        .get(60, TimeUnit.SECONDS))
                .cause()
                .hasMessageContaining(reason)
                .isInstanceOfSatisfying(
                        PeerException.class,
                        failure -> assertThat(failure.reason()).isEqualTo(PeerException.Reason.UNREACHABLE));
    }

    @Test
    void peers_with_certificates_from_the_same_ca_can_connect() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Peer one = start(tlsFlags(Certificates.server(authority), authority));
        Peer two = start(tlsFlags(Certificates.server(authority), authority));
        assertReachable(one, 2);
        assertReachable(two, 1);
        X509Bundle other = Certificates.authority("other");
        Peer untrusted = start(tlsFlags(Certificates.server(other), authority));
        assertUnreachable(untrusted, 1, "");
        assertUnreachable(one, 3, "tls: failed to verify certificate");
    }

    @Test
    void client_certificate_can_differ_from_the_listener_certificate() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Peer one = start(tlsFlags(Certificates.server(authority), authority));
        Map<String, String> flags = tlsFlags(Certificates.server(Certificates.authority("other")), authority);
        X509Bundle client = Certificates.of(authority, "localhost");
        flags.put("peer-client-cert-file", file("client.crt", client.getCertificatePathPEM()));
        flags.put("peer-client-key-file", file("client.key", client.getPrivateKeyPEM()));
        assertReachable(start(flags), 1);
        assertUnreachable(one, 2, "tls: failed to verify certificate");
    }

    @Test
    void allowed_common_names_are_enforced_in_both_directions() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Map<String, String> strict = tlsFlags(Certificates.server(authority), authority);
        strict.put("peer-cert-allowed-cn", "somebody");
        Peer one = start(strict);
        Peer two = start(tlsFlags(Certificates.server(authority), authority));
        assertUnreachable(one, 2, "client certificate authentication failed");
        assertUnreachable(two, 1, "");
    }

    @Test
    void certificate_must_match_the_remote_address() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Peer one = start(tlsFlags(Certificates.server(authority), authority));
        Map<String, String> wrongAddress = tlsFlags(Certificates.of(authority, "10.0.0.5"), authority);
        Peer two = start(wrongAddress);

        // As in etcd, the address is checked after the handshake, so only the listener reports the reason.
        assertUnreachable(two, 1, "");
        assertThat(rejections.events())
                .anySatisfy(event -> assertThat(event.getKeyValuePairs().toString())
                        .contains("x509: certificate is valid for 10.0.0.5, not 127.0.0.1"));
        assertUnreachable(one, 2, ""); // the certificate does not match the dialed host either

        Map<String, String> lenient = tlsFlags(Certificates.server(authority), authority);
        lenient.put("peer-skip-client-san-verification", "true");
        var _ = start(lenient);
        assertReachable(two, 3);
    }

    @Test
    void certificate_is_verified_against_the_configured_server_name() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Map<String, String> domain = tlsFlags(Certificates.of(authority, "cluster.invalid"), authority);
        domain.put("peer-skip-client-san-verification", "true");
        Peer one = start(domain);
        assertUnreachable(start(tlsFlags(Certificates.server(authority), authority)), 1, "");

        ServerConfig.PeerClient links = ServerConfig.of(tlsFlags(Certificates.server(authority), authority))
                .peer()
                .outbound();
        Peer three =
                peers.start(
                        TestPeers.CLUSTER,
                        new MemberId(3),
                        null,
                        TlsEndpoint.openForPeers(new ServerConfig.PeerClient(
                                links.tls(), "cluster.invalid", links.readTimeout()))::clientContext);
        assertReachable(three, 1);
        assertThat(one.network().isLocalMemberRemoved()).isFalse();
    }

    @Test
    void srv_domain_is_the_server_name_unless_a_ca_is_configured() throws Exception {
        Map<String, String> flags = new HashMap<>(Map.of("discovery-srv", "example.org"));
        assertThat(ServerConfig.of(flags).peer().outbound().serverName()).isEqualTo("example.org");
        flags.put("peer-trusted-ca-file", "ca.pem");
        assertThat(ServerConfig.of(flags).peer().outbound().serverName()).isEmpty();
    }

    @Test
    void revoked_certificate_blocks_new_connections_until_it_is_replaced() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        X509Bundle old = Certificates.server(authority);
        Path revoked = Certificates.write(directory.resolve("crl"), Certificates.crl(authority.getCertificate()));
        Map<String, String> withCrl = tlsFlags(Certificates.server(authority), authority);
        withCrl.put("peer-crl-file", revoked.toString());
        var _ = start(withCrl);
        Map<String, String> flags = tlsFlags(old, authority);
        Peer two = start(flags);
        assertReachable(two, 1);
        Certificates.write(revoked, Certificates.crl(old.getCertificate()));
        assertThat(isRejectedByHandler(two, 1)).isFalse();
        Polling.await()
                .untilAsserted(() -> assertThatThrownBy(() -> two.network()
                                .send(new MemberId(1), PeerChannel.WRITES, ByteBuffer.allocate(1), TIMEOUT)
                                .get(60, TimeUnit.SECONDS))
                        .hasMessageContaining("bad certificate"));
        assertReachable(two, 1); // the existing connection stays open
        X509Bundle next = Certificates.server(authority);
        Certificates.write(Path.of(flags.get("peer-key-file")), next.getPrivateKeyPEM());
        Certificates.write(Path.of(flags.get("peer-cert-file")), next.getCertificatePathPEM());
        Polling.await().until(() -> isRejectedByHandler(two, 1));
    }

    /** The channel has no handler, an error that a peer receives only after a successful handshake. */
    private static boolean isRejectedByHandler(Peer from, long to) throws Exception {
        try {
            var _ = from.network()
                    .send(new MemberId(to), PeerChannel.WRITES, ByteBuffer.allocate(1), TIMEOUT)
                    .get(60, TimeUnit.SECONDS);
            return false;
        } catch (ExecutionException e) {
            return e.getCause() instanceof PeerException failure && failure.reason() == PeerException.Reason.REFUSED;
        }
    }

    @Test
    void key_types_unsupported_by_the_native_library_work() throws Exception {
        X509Bundle authority = Certificates.authority("ca", CertificateBuilder.Algorithm.ed25519);
        Peer one = start(tlsFlags(Certificates.server(authority), authority));
        Peer two = start(tlsFlags(Certificates.server(authority), authority));
        assertReachable(one, 2);
        assertReachable(two, 1);
        assertUnreachable(start(tlsFlags(Certificates.of(authority, "10.0.0.5"), authority)), 1, "");
    }

    @ParameterizedTest
    @CsvSource({"ecp256, TLS1.2", "ecp256, TLS1.3", "rsa2048, TLS1.2", "rsa2048, TLS1.3"})
    @EnabledOnOs(OS.LINUX)
    void peers_with_ordinary_certificates_use_boringssl(Algorithm key, String version) throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Map<String, String> flags = tlsFlags(Certificates.server(authority, key, KeyUsage.digitalSignature), authority);
        flags.put("tls-max-version", version);
        ServerConfig.Peer config = ServerConfig.of(flags).peer();
        assertThat(TlsEndpoint.open(config.tls(), TlsEndpoint.Side.PEER).context())
                .isInstanceOf(OpenSslContext.class);
        assertThat(TlsEndpoint.openForPeers(config.outbound()).context()).isInstanceOf(OpenSslContext.class);

        var _ = start(flags);
        assertReachable(start(flags), 1);
    }

    @ParameterizedTest
    @CsvSource({
        "ed25519, digitalSignature, TLS1.2",
        "ed25519, digitalSignature, TLS1.3",
        "rsa2048, keyEncipherment, TLS1.2",
        "rsa2048, keyEncipherment, TLS1.3",
        "ecp256, keyAgreement, TLS1.3"
    })
    void peer_with_a_certificate_that_boringssl_rejects_works_beside_one_that_selects_the_jdk(
            Algorithm key, KeyUsage usage, String version) throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Map<String, String> flags = tlsFlags(Certificates.server(authority), authority);
        flags.put("tls-max-version", version);
        flags.put("tls-provider", "jdk");
        Peer ordinary = start(flags);
        Peer unusual = start(tlsFlags(Certificates.server(authority, key, usage), authority));

        assertReachable(unusual, 1);
        assertReachable(ordinary, 2);
    }

    @ParameterizedTest
    @CsvSource({"ed25519, ecp256", "ecp256, ed25519"})
    void either_peer_certificate_selects_the_jdk_for_both_directions(Algorithm listener, Algorithm dialer)
            throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Map<String, String> flags =
                tlsFlags(Certificates.server(authority, listener, KeyUsage.digitalSignature), authority);
        X509Bundle client = Certificates.server(authority, dialer, KeyUsage.digitalSignature);
        flags.put("peer-client-cert-file", file("client.crt", client.getCertificatePathPEM()));
        flags.put("peer-client-key-file", file("client.key", client.getPrivateKeyPEM()));
        var _ = start(flags);
        assertReachable(start(flags), 1);
    }

    @Test
    void peers_with_auto_tls_accept_the_p521_certificates_that_etcd_generated() throws Exception {
        X509Bundle certificate = Certificates.p521(Certificates.authority("ca"));
        var _ = start(Map.of(
                "peer-cert-file", file("p521.crt", certificate.getCertificatePEM()),
                "peer-key-file", file("p521.key", certificate.getPrivateKeyPEM())));
        assertReachable(start(Map.of("peer-auto-tls", "true")), 1);
    }

    @Test
    void peers_with_auto_tls_accept_self_signed_certificates() throws Exception {
        Peer one = start(Map.of("peer-auto-tls", "true"));
        Peer two = start(Map.of("peer-auto-tls", "true"));
        assertReachable(one, 2);
        assertReachable(two, 1);
    }
}
