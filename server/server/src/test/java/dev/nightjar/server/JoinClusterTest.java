/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.bootstrap.Bootstrap;
import dev.nightjar.bootstrap.BootstrapException;
import dev.nightjar.bootstrap.Bootstrapper;
import dev.nightjar.bootstrap.MembersHeaders;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.network.tls.Certificates;
import dev.nightjar.network.tls.TlsEndpoint;
import dev.nightjar.peer.PeerProtocol;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.server.http.PeerHandler;
import dev.nightjar.wire.HttpHandler;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
final class JoinClusterTest {
    private static final String LOCAL_URL = "http://127.0.0.1:2";
    private static final long LOCAL_ID = 0xf91ef58b1bd8aa7L;

    private static final List<Member> MEMBERS = List.of(
            Member.newBuilder()
                    .setID(LOCAL_ID)
                    .addPeerURLs(LOCAL_URL)
                    .setIsLearner(true)
                    .build(),
            Member.newBuilder()
                    .setID(-5)
                    .setName("a")
                    .addPeerURLs("http://127.0.0.1:1")
                    .addClientURLs("http://h:1")
                    .build());

    private static final HttpHandler NIGHTJAR =
            new PeerHandler(() -> MEMBERS, _ -> false, "ac302df1356ac949", () -> "3.7.0");

    @TempDir
    Path directory;

    private final Map<String, String> flags = new HashMap<>();

    private Bootstrap join(String cluster) throws Exception {
        flags.putAll(Map.of(
                "data-dir",
                directory.resolve("data").toString(),
                "name",
                "b",
                "initial-cluster-state",
                "existing",
                "initial-advertise-peer-urls",
                LOCAL_URL,
                "initial-cluster",
                cluster));
        return Bootstrapper.resolve(ServerConfig.of(flags));
    }

    /** Joins through a peer that serves {@code handler} on an ephemeral port. */
    private Bootstrap join(HttpHandler handler) throws Exception {
        try (FakePeer peer = new FakePeer(handler, null)) {
            return join("a=" + peer.url() + ",b=" + LOCAL_URL);
        }
    }

    private static HttpHandler nightjarAt(String[] url) {
        return exchange -> new PeerHandler(
                        () -> List.of(
                                MEMBERS.getFirst(),
                                MEMBERS.getLast().toBuilder()
                                        .setPeerURLs(0, url[0])
                                        .build()),
                        _ -> false,
                        "ac302df1356ac949",
                        () -> "3.7.0")
                .handle(exchange);
    }

    @Test
    void joining_member_finds_its_id_by_peer_url() throws Exception {
        String[] url = {""};
        try (FakePeer peer = new FakePeer(nightjarAt(url), null)) {
            url[0] = peer.url();
            Bootstrap bootstrap = join("a=" + url[0] + ",b=" + LOCAL_URL);

            assertThat(bootstrap.identity().clusterId()).isEqualTo(0xac302df1356ac949L);
            assertThat(bootstrap.identity().memberId().value()).isEqualTo(LOCAL_ID);
            assertThat(bootstrap.voters()).isEmpty();
            assertThat(bootstrap.members()).hasSize(2).first().isEqualTo(MEMBERS.getFirst());
        }
    }

    @Test
    void member_killed_before_its_first_snapshot_fetches_the_membership_again() throws Exception {
        Path data = Files.createDirectories(directory.resolve("data/member"));
        Files.writeString(data.resolve("format"), "nightjar 1\ncluster ac302df1356ac949\nmember f91ef58b1bd8aa7\n");
        String[] url = {""};
        try (FakePeer peer = new FakePeer(nightjarAt(url), null)) {
            url[0] = peer.url();
            String cluster = "a=" + url[0] + ",b=" + LOCAL_URL;
            assertThat(join(cluster).members()).hasSize(2).first().isEqualTo(MEMBERS.getFirst());

            Files.createDirectories(data.resolve("snap/snapshot_7"));
            assertThat(join(cluster).members())
                    .as("the snapshot contains the membership")
                    .isEmpty();
        }
        Files.delete(data.resolve("snap/snapshot_7"));
        assertThat(join("a=http://127.0.0.1:1,b=" + LOCAL_URL).members())
                .as("no peer is running")
                .isEmpty();
    }

    @Test
    @Tag("full")
    void restarted_member_waits_for_the_membership_from_a_distant_peer() throws Exception {
        Path data = Files.createDirectories(directory.resolve("data/member"));
        Files.writeString(data.resolve("format"), "nightjar 1\ncluster ac302df1356ac949\nmember f91ef58b1bd8aa7\n");
        HttpHandler distant = exchange -> {
            // TCP, TLS and HTTP each take a round trip of one second.
            new CompletableFuture<Boolean>()
                    .completeOnTimeout(true, 3, TimeUnit.SECONDS)
                    .join();
            NIGHTJAR.handle(exchange);
        };
        assertThat(join(distant).members()).isEqualTo(MEMBERS);
    }

    @Test
    void peer_is_reachable_over_a_unix_socket() throws Exception {
        String[] url = {"unix://" + directory.resolve("socket")};
        var file = new DomainSocketAddress(directory.resolve("socket").toString());
        try (FakePeer _ = new FakePeer(nightjarAt(url), null, file)) {
            assertThat(join("a=" + url[0] + ",b=" + LOCAL_URL)
                            .identity()
                            .memberId()
                            .value())
                    .isEqualTo(LOCAL_ID);
        }
    }

    private void writePeerCertificate(String name, X509Bundle certificate) throws IOException {
        flags.put(
                "peer-cert-file",
                Certificates.write(directory.resolve(name + ".crt"), certificate.getCertificatePathPEM())
                        .toString());
        flags.put(
                "peer-key-file",
                Certificates.write(directory.resolve(name + ".key"), certificate.getPrivateKeyPEM())
                        .toString());
    }

    /** BoringSSL rejects a peer without {@code digitalSignature}. */
    @ParameterizedTest
    @CsvSource({"digitalSignature, auto", "keyAgreement, jdk"})
    void client_certificate_is_presented_to_a_tls_peer(CertificateBuilder.KeyUsage usageOfPeer, String provider)
            throws Exception {
        flags.put("tls-provider", provider);
        X509Bundle authority = Certificates.authority("ca");
        writePeerCertificate("peer", Certificates.server(authority, CertificateBuilder.Algorithm.ecp256, usageOfPeer));
        flags.put(
                "peer-trusted-ca-file",
                Certificates.write(directory.resolve("ca"), authority.getCertificatePEM())
                        .toString());
        TlsEndpoint tls = TlsEndpoint.open(ServerConfig.of(flags).peer().tls(), TlsEndpoint.Side.PEER);
        writePeerCertificate("joiner", Certificates.server(authority));
        String[] url = {""};
        try (FakePeer peer = new FakePeer(nightjarAt(url), tls)) {
            url[0] = peer.url();
            assertThat(join("a=" + url[0] + ",b=" + LOCAL_URL)
                            .identity()
                            .memberId()
                            .value())
                    .isEqualTo(LOCAL_ID);

            flags.remove("peer-trusted-ca-file");
            assertThatThrownBy(() -> join("a=" + url[0] + ",b=" + LOCAL_URL))
                    .hasMessageContaining("could not retrieve cluster information from the given URLs");
        }
    }

    @Test
    void initial_cluster_must_match_the_running_cluster() {
        assertThatThrownBy(() -> join(NIGHTJAR))
                .isInstanceOf(BootstrapException.class)
                .hasMessage("error validating peerURLs [f91ef58b1bd8aa7=http://127.0.0.1:2,"
                        + " fffffffffffffffb=http://127.0.0.1:1]: PeerURLs: no match found for existing member"
                        + " (fffffffffffffffb, [http://127.0.0.1:1])");
        assertThatThrownBy(() -> {
                    try (FakePeer peer = new FakePeer(NIGHTJAR, null)) {
                        join("a=" + peer.url() + ",b=" + LOCAL_URL + ",c=http://127.0.0.1:3");
                    }
                })
                .hasMessageEndingWith(": member count is unequal");
    }

    @ParameterizedTest
    @ValueSource(ints = {-1, 1})
    void cluster_with_another_peer_protocol_is_refused_before_any_file_is_created(int difference) {
        int protocol = PeerProtocol.VERSION + difference;
        HttpHandler other = exchange -> exchange.respond(
                200,
                "application/json",
                "[{\"id\":1,\"peerURLs\":[\"http://127.0.0.1:1\"]}]".getBytes(UTF_8),
                Map.of(
                        MembersHeaders.CLUSTER_ID, "ac302df1356ac949",
                        MembersHeaders.NIGHTJAR_VERSION, "9.9.9",
                        MembersHeaders.PEER_PROTOCOL, Integer.toString(protocol)));

        assertThatThrownBy(() -> join(other))
                .hasMessageStartingWith("incompatible peer protocol")
                .hasMessageContaining("(Nightjar 9.9.9) has version " + protocol);
        assertThat(directory).isEmptyDirectory();
    }

    /** The response was captured from etcd 3.7.3. */
    @Test
    void joining_an_etcd_cluster_is_rejected() throws Exception {
        String[] url = {""};
        HttpHandler etcd = exchange -> exchange.respond(
                200,
                "application/json",
                ("[{\"id\":1121940946410113703,\"peerURLs\":[\"http://127.0.0.1:2\"]},"
                                + "{\"id\":11521254529861806623,\"peerURLs\":[\"" + url[0] + "\"],\"name\":\"a\","
                                + "\"clientURLs\":[\"http://127.0.0.1:19101\"]}]\n")
                        .getBytes(UTF_8),
                Map.of("X-Etcd-Cluster-Id", "ac302df1356ac949"));
        try (FakePeer peer = new FakePeer(etcd, null)) {
            url[0] = peer.url();
            assertThatThrownBy(() -> join("a=" + url[0] + ",b=" + LOCAL_URL))
                    .hasMessageStartingWith("incompatible with current running cluster");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "404", "[", "[]", "{}", "[1]", "[{\"id\":\"x\"}]", "long"})
    void malformed_response_counts_as_no_response(String body) {
        byte[] bytes = (body.equals("long") ? "[" + " ".repeat(2 << 20) + "]" : body).getBytes(UTF_8);
        int status = body.equals("404") ? 404 : 200;
        assertThatThrownBy(() -> join(
                        exchange -> exchange.respond(status, "text/plain", bytes, Map.of("X-Etcd-Cluster-ID", "1"))))
                .isInstanceOf(BootstrapException.class)
                .hasMessage("cannot fetch cluster info from peer urls: could not retrieve cluster information from the"
                        + " given URLs");
    }

    @Test
    void other_replicas_need_not_match_the_initial_cluster() throws Exception {
        String[] url = {""};
        HttpHandler handler = new PeerHandler(
                () -> List.of(
                        MEMBERS.getFirst(),
                        unstarted(1, "http://127.0.0.1:3"),
                        unstarted(2, "http://127.0.0.1:4"),
                        MEMBERS.getLast().toBuilder().setPeerURLs(0, url[0]).build()),
                id -> id == 1 || id == 2,
                "ac302df1356ac949",
                () -> "3.7.0");
        try (FakePeer peer = new FakePeer(handler, null)) {
            url[0] = peer.url();
            for (String replicas : List.of("", ",=http://127.0.0.1:3,=http://127.0.0.1:4")) {
                assertThat(join("a=" + url[0] + ",b=" + LOCAL_URL + replicas)
                                .identity()
                                .memberId()
                                .value())
                        .isEqualTo(LOCAL_ID);
            }
        }
    }

    @Test
    void voter_is_preferred_to_a_replica_with_a_stale_member_list() throws Exception {
        String[] url = {""};
        String[] replicaUrl = {""};
        HttpHandler stale = new PeerHandler(
                () -> List.of(unstarted(1, replicaUrl[0])), id -> id == 1, "ac302df1356ac949", () -> "3.7.0");
        try (FakePeer voter = new FakePeer(nightjarAt(url), null);
                FakePeer replica = new FakePeer(stale, null)) {
            url[0] = voter.url();
            replicaUrl[0] = replica.url();
            flags.put("read-replica", "true");
            assertThat(join("a=" + replicaUrl[0] + ",b=" + LOCAL_URL + ",c=" + url[0])
                            .identity()
                            .memberId()
                            .value())
                    .isEqualTo(LOCAL_ID);
        }
    }

    private static Member unstarted(long id, String peerUrl) {
        return Member.newBuilder()
                .setID(id)
                .addPeerURLs(peerUrl)
                .setIsLearner(true)
                .build();
    }
}
