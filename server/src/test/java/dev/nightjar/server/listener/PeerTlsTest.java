/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.listener;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.peer.PeerException;
import dev.nightjar.server.peer.PeerLane;
import dev.nightjar.server.peer.TestPeers;
import dev.nightjar.server.peer.TestPeers.Peer;
import dev.nightjar.server.security.tls.Certificates;
import dev.nightjar.server.security.tls.TlsEndpoint;
import io.netty.pkitesting.CertificateBuilder;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Members that speak TLS with one another as their flags say. */
@Timeout(120)
class PeerTlsTest {
    private static final Duration LONG = Duration.ofMinutes(1);

    @TempDir
    Path directory;

    private final TestPeers peers = new TestPeers();
    private long members;

    @AfterEach
    void close() {
        peers.close();
    }

    private String file(String name, String text) throws Exception {
        return Certificates.write(directory.resolve(name), text).toString();
    }

    private Map<String, String> showing(X509Bundle certificate, X509Bundle trusted) throws Exception {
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
                TlsEndpoint.openForCalls(config.peer().links()));
        peer.network().serve(PeerLane.LOG, (from, request) -> CompletableFuture.completedFuture(request));
        return peer;
    }

    private static void assertAnswers(Peer from, long to) throws Exception {
        ByteBuffer request = ByteBuffer.allocate(100_000);
        assertThat(from.network()
                        .send(new MemberId(to), PeerLane.LOG, request, LONG)
                        .get(60, TimeUnit.SECONDS))
                .isEqualTo(request);
    }

    private static void assertUnreachable(Peer from, long to, String reason) {
        assertThatThrownBy(() -> from.network()
                        .send(new MemberId(to), PeerLane.LOG, ByteBuffer.allocate(1), LONG)
                        .get(60, TimeUnit.SECONDS))
                .cause()
                .hasMessageContaining(reason)
                .isInstanceOfSatisfying(
                        PeerException.class,
                        failure -> assertThat(failure.reason()).isEqualTo(PeerException.Reason.UNREACHABLE));
    }

    @Test
    void members_show_each_other_certificates_of_one_authority() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Peer one = start(showing(Certificates.server(authority), authority));
        Peer two = start(showing(Certificates.server(authority), authority));
        assertAnswers(one, 2);
        assertAnswers(two, 1);
        X509Bundle other = Certificates.authority("other");
        Peer stranger = start(showing(Certificates.server(other), authority));
        assertUnreachable(stranger, 1, "");
        assertUnreachable(one, 3, "tls: failed to verify certificate");
    }

    @Test
    void a_member_may_show_another_certificate_than_its_port() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Peer one = start(showing(Certificates.server(authority), authority));
        Map<String, String> flags = showing(Certificates.server(Certificates.authority("other")), authority);
        X509Bundle client = Certificates.of(authority, "localhost");
        flags.put("peer-client-cert-file", file("client.crt", client.getCertificatePathPEM()));
        flags.put("peer-client-key-file", file("client.key", client.getPrivateKeyPEM()));
        assertAnswers(start(flags), 1);
        assertUnreachable(one, 2, "tls: failed to verify certificate");
    }

    @Test
    void only_allowed_names_are_spoken_with() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Map<String, String> strict = showing(Certificates.server(authority), authority);
        strict.put("peer-cert-allowed-cn", "somebody");
        Peer one = start(strict);
        Peer two = start(showing(Certificates.server(authority), authority));
        assertUnreachable(one, 2, "client certificate authentication failed");
        assertUnreachable(two, 1, "");
    }

    @Test
    void a_certificate_has_to_be_for_the_address_that_its_member_comes_from() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Peer one = start(showing(Certificates.server(authority), authority));
        Map<String, String> elsewhere = showing(Certificates.of(authority, "10.0.0.5"), authority);
        Peer two = start(elsewhere);
        assertUnreachable(two, 1, "remote error: tls: bad certificate");
        assertUnreachable(one, 2, ""); // as it is not for the host that was called, either

        Map<String, String> lenient = showing(Certificates.server(authority), authority);
        lenient.put("peer-skip-client-san-verification", "true");
        var _ = start(lenient);
        assertAnswers(two, 3);
    }

    @Test
    void members_found_by_a_domain_may_have_certificates_for_that() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        Map<String, String> domain = showing(Certificates.of(authority, "cluster.invalid"), authority);
        domain.put("peer-skip-client-san-verification", "true");
        Peer one = start(domain);
        assertUnreachable(start(showing(Certificates.server(authority), authority)), 1, "");

        ServerConfig.Links links = ServerConfig.of(showing(Certificates.server(authority), authority))
                .peer()
                .links();
        Peer three = peers.start(
                TestPeers.CLUSTER,
                new MemberId(3),
                null,
                TlsEndpoint.openForCalls(new ServerConfig.Links(links.tls(), "cluster.invalid", links.readTimeout())));
        assertAnswers(three, 1);
        assertThat(one.network().isExpelled()).isFalse();
    }

    @Test
    void without_an_authority_of_its_own_a_cluster_found_by_a_domain_is_known_by_that() throws Exception {
        Map<String, String> flags = new HashMap<>(Map.of("discovery-srv", "example.org"));
        assertThat(ServerConfig.of(flags).peer().links().serverName()).isEqualTo("example.org");
        flags.put("peer-trusted-ca-file", "ca.pem");
        assertThat(ServerConfig.of(flags).peer().links().serverName()).isEmpty();
    }

    @Test
    void a_member_whose_certificate_is_revoked_gets_no_new_connection_until_it_has_another() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        X509Bundle old = Certificates.server(authority);
        Path revoked = Certificates.write(directory.resolve("crl"), Certificates.revoking(authority.getCertificate()));
        Map<String, String> careful = showing(Certificates.server(authority), authority);
        careful.put("peer-crl-file", revoked.toString());
        var _ = start(careful);
        Map<String, String> flags = showing(old, authority);
        Peer two = start(flags);
        assertAnswers(two, 1);
        Certificates.write(revoked, Certificates.revoking(old.getCertificate()));
        assertThatThrownBy(() -> two.network()
                        .send(new MemberId(1), PeerLane.WRITES, ByteBuffer.allocate(1), LONG)
                        .get(60, TimeUnit.SECONDS))
                .hasMessageContaining("bad certificate");
        assertAnswers(two, 1); // on the connection that there is
        X509Bundle next = Certificates.server(authority);
        Certificates.write(Path.of(flags.get("peer-key-file")), next.getPrivateKeyPEM());
        Certificates.write(Path.of(flags.get("peer-cert-file")), next.getCertificatePathPEM());
        while (!isRefusedByHandler(two)) {
            Thread.onSpinWait();
        }
    }

    /** Nobody answers on that lane, which only a member that was let in is told. */
    private static boolean isRefusedByHandler(Peer from) throws Exception {
        try {
            var _ = from.network()
                    .send(new MemberId(1), PeerLane.WRITES, ByteBuffer.allocate(1), LONG)
                    .get(60, TimeUnit.SECONDS);
            return false;
        } catch (ExecutionException e) {
            return e.getCause() instanceof PeerException refusal && refusal.reason() == PeerException.Reason.REFUSED;
        }
    }

    @Test
    void keys_that_the_native_library_does_not_take_serve_members_too() throws Exception {
        X509Bundle authority = Certificates.authority("ca", CertificateBuilder.Algorithm.ed25519);
        Peer one = start(showing(Certificates.server(authority), authority));
        Peer two = start(showing(Certificates.server(authority), authority));
        assertAnswers(one, 2);
        assertAnswers(two, 1);
        assertUnreachable(start(showing(Certificates.of(authority, "10.0.0.5"), authority)), 1, "");
    }

    @Test
    void members_that_made_their_certificates_themselves_take_any() throws Exception {
        Peer one = start(Map.of("peer-auto-tls", "true"));
        Peer two = start(Map.of("peer-auto-tls", "true"));
        assertAnswers(one, 2);
        assertAnswers(two, 1);
    }
}
