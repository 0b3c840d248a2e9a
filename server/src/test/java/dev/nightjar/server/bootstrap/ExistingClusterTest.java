/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.bootstrap;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.http.PeerFrontend;
import dev.nightjar.server.security.tls.Certificates;
import dev.nightjar.server.security.tls.TlsEndpoint;
import dev.nightjar.wire.HttpHandler;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.pkitesting.X509Bundle;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
final class ExistingClusterTest {
    private static final String OWN = "http://127.0.0.1:2";
    private static final long OWN_ID = 0xf91ef58b1bd8aa7L;

    private static final List<Member> MEMBERS = List.of(
            Member.newBuilder()
                    .setID(OWN_ID)
                    .addPeerURLs(OWN)
                    .setIsLearner(true)
                    .build(),
            Member.newBuilder()
                    .setID(-5)
                    .setName("a")
                    .addPeerURLs("http://127.0.0.1:1")
                    .addClientURLs("http://h:1")
                    .build());

    private static final HttpHandler NIGHTJAR = new PeerFrontend(() -> MEMBERS, "ac302df1356ac949", () -> "3.7.0");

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
                OWN,
                "initial-cluster",
                cluster));
        return FirstStart.learn(ServerConfig.of(flags));
    }

    /** The list names the other member's page instead of the place where the member is: they are asked for it first. */
    private Bootstrap join(HttpHandler pages) throws Exception {
        try (PeerPage other = new PeerPage(pages, null)) {
            return join("a=" + other.url() + ",b=" + OWN);
        }
    }

    private static HttpHandler nightjarAt(String[] url) {
        return exchange -> new PeerFrontend(
                        () -> List.of(
                                MEMBERS.getFirst(),
                                MEMBERS.getLast().toBuilder()
                                        .setPeerURLs(0, url[0])
                                        .build()),
                        "ac302df1356ac949",
                        () -> "3.7.0")
                .handle(exchange);
    }

    @Test
    void a_member_finds_its_id_by_its_urls_and_waits_to_be_taken_in() throws Exception {
        String[] url = {""};
        try (PeerPage other = new PeerPage(nightjarAt(url), null)) {
            url[0] = other.url();
            Bootstrap bootstrap = join("a=" + url[0] + ",b=" + OWN);

            assertThat(bootstrap.identity().clusterId()).isEqualTo(0xac302df1356ac949L);
            assertThat(bootstrap.identity().memberId().value()).isEqualTo(OWN_ID);
            assertThat(bootstrap.voters()).isEmpty();
            assertThat(bootstrap.members()).hasSize(2).first().isEqualTo(MEMBERS.getFirst());
        }
    }

    @Test
    void a_member_that_was_killed_before_it_got_a_snapshot_asks_again_where_the_others_are() throws Exception {
        Path data = Files.createDirectory(directory.resolve("data"));
        Files.writeString(data.resolve("format"), "nightjar 1\ncluster ac302df1356ac949\nmember f91ef58b1bd8aa7\n");
        String[] url = {""};
        try (PeerPage other = new PeerPage(nightjarAt(url), null)) {
            url[0] = other.url();
            String cluster = "a=" + url[0] + ",b=" + OWN;
            assertThat(join(cluster).members()).hasSize(2).first().isEqualTo(MEMBERS.getFirst());

            Files.createDirectories(data.resolve("snap/snapshot_7"));
            assertThat(join(cluster).members()).as("the snapshot tells").isEmpty();
        }
        Files.delete(data.resolve("snap/snapshot_7"));
        assertThat(join("a=http://127.0.0.1:1,b=" + OWN).members())
                .as("nobody is there")
                .isEmpty();
    }

    @Test
    void a_member_may_be_found_by_a_socket_file() throws Exception {
        String[] url = {"unix://" + directory.resolve("socket")};
        var file = new DomainSocketAddress(directory.resolve("socket").toString());
        try (PeerPage _ = new PeerPage(nightjarAt(url), null, file)) {
            assertThat(join("a=" + url[0] + ",b=" + OWN).identity().memberId().value())
                    .isEqualTo(OWN_ID);
        }
    }

    @Test
    void it_shows_its_certificate_where_that_is_asked_for() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        X509Bundle certificate = Certificates.server(authority);
        flags.put(
                "peer-cert-file",
                Certificates.write(directory.resolve("cert"), certificate.getCertificatePathPEM())
                        .toString());
        flags.put(
                "peer-key-file",
                Certificates.write(directory.resolve("key"), certificate.getPrivateKeyPEM())
                        .toString());
        flags.put(
                "peer-trusted-ca-file",
                Certificates.write(directory.resolve("ca"), authority.getCertificatePEM())
                        .toString());
        TlsEndpoint tls = TlsEndpoint.open(ServerConfig.of(flags).peer().tls(), TlsEndpoint.Side.PEER);
        String[] url = {""};
        try (PeerPage other = new PeerPage(nightjarAt(url), tls)) {
            url[0] = other.url();
            assertThat(join("a=" + url[0] + ",b=" + OWN).identity().memberId().value())
                    .isEqualTo(OWN_ID);

            flags.remove("peer-trusted-ca-file");
            assertThatThrownBy(() -> join("a=" + url[0] + ",b=" + OWN))
                    .hasMessageContaining("could not retrieve cluster information from the given URLs");
        }
    }

    @Test
    void a_list_with_other_members_than_the_cluster_is_refused() {
        assertThatThrownBy(() -> join(NIGHTJAR))
                .isInstanceOf(BootstrapException.class)
                .hasMessage("error validating peerURLs [f91ef58b1bd8aa7=http://127.0.0.1:2,"
                        + " fffffffffffffffb=http://127.0.0.1:1]: PeerURLs: no match found for existing member"
                        + " (fffffffffffffffb, [http://127.0.0.1:1])");
        assertThatThrownBy(() -> {
                    try (PeerPage other = new PeerPage(NIGHTJAR, null)) {
                        join("a=" + other.url() + ",b=" + OWN + ",c=http://127.0.0.1:3");
                    }
                })
                .hasMessageEndingWith(": member count is unequal");
    }

    /** As a real etcd 3.7.3 has answered. */
    @Test
    void the_members_of_an_etcd_cluster_are_not_joined() throws Exception {
        String[] url = {""};
        HttpHandler etcd = exchange -> exchange.respond(
                200,
                "application/json",
                ("[{\"id\":1121940946410113703,\"peerURLs\":[\"http://127.0.0.1:2\"]},"
                                + "{\"id\":11521254529861806623,\"peerURLs\":[\"" + url[0] + "\"],\"name\":\"a\","
                                + "\"clientURLs\":[\"http://127.0.0.1:19101\"]}]\n")
                        .getBytes(UTF_8),
                Map.of("X-Etcd-Cluster-Id", "ac302df1356ac949"));
        try (PeerPage other = new PeerPage(etcd, null)) {
            url[0] = other.url();
            assertThatThrownBy(() -> join("a=" + url[0] + ",b=" + OWN))
                    .hasMessageStartingWith("incompatible with current running cluster");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "404", "[", "[]", "{}", "[1]", "[{\"id\":\"x\"}]", "long"})
    void whoever_answers_something_else_has_not_answered(String body) {
        byte[] bytes = (body.equals("long") ? "[" + " ".repeat(2 << 20) + "]" : body).getBytes(UTF_8);
        int status = body.equals("404") ? 404 : 200;
        assertThatThrownBy(() -> join(
                        exchange -> exchange.respond(status, "text/plain", bytes, Map.of("X-Etcd-Cluster-ID", "1"))))
                .isInstanceOf(BootstrapException.class)
                .hasMessage("cannot fetch cluster info from peer urls: could not retrieve cluster information from the"
                        + " given URLs");
    }
}
