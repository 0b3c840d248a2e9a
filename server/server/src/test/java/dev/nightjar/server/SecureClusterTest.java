/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.network.tls.Certificates;
import dev.nightjar.network.tls.TlsEndpoint;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.testing.LogCapture;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Runs a three-member cluster with mutual TLS between peers. */
@Timeout(120)
final class SecureClusterTest {
    private static final int MEMBERS = 3;
    private static final ByteString KEY = ByteString.copyFromUtf8("key");

    @RegisterExtension
    final LogCapture log = LogCapture.of(TlsEndpoint.class);

    @TempDir
    Path directory;

    private final List<Metrics> metrics = new ArrayList<>();
    private final List<NightjarServer> servers = new ArrayList<>();
    private X509Bundle authority;

    SecureClusterTest() throws Exception {
        authority = Certificates.authority("ca");
    }

    private static List<String> freeUrls() throws IOException {
        List<ServerSocket> sockets = new ArrayList<>();
        for (int i = 0; i < MEMBERS; i++) {
            sockets.add(new ServerSocket(0, 1, InetAddress.getLoopbackAddress()));
        }
        List<String> urls = new ArrayList<>();
        for (ServerSocket socket : sockets) {
            urls.add("https://127.0.0.1:" + socket.getLocalPort());
            socket.close();
        }
        return urls;
    }

    private String file(String name, String text) throws IOException {
        return Certificates.write(directory.resolve(name), text).toString();
    }

    private ServerConfig config(int member, List<String> urls) throws Exception {
        X509Bundle certificate = Certificates.server(authority);
        Map<String, String> flags = new HashMap<>(Map.of(
                "name", "m" + member,
                "data-dir", directory.resolve("m" + member).toString(),
                "listen-client-urls", "http://127.0.0.1:0",
                "advertise-client-urls", "http://127.0.0.1:1",
                "listen-peer-urls", urls.get(member),
                "initial-advertise-peer-urls", urls.get(member),
                "initial-cluster",
                        IntStream.range(0, MEMBERS)
                                .mapToObj(i -> "m" + i + "=" + urls.get(i))
                                .collect(Collectors.joining(","))));
        flags.put("peer-cert-file", file("cert" + member, certificate.getCertificatePathPEM()));
        flags.put("peer-key-file", file("key" + member, certificate.getPrivateKeyPEM()));
        flags.put("peer-trusted-ca-file", file("ca", authority.getCertificatePEM()));
        flags.put("peer-client-cert-auth", "true");
        return ServerConfig.of(flags);
    }

    @BeforeEach
    void start() throws Exception {
        List<String> urls = freeUrls();
        List<CompletableFuture<NightjarServer>> starts = new ArrayList<>();
        try (ExecutorService threads = Executors.newFixedThreadPool(MEMBERS)) {
            for (int i = 0; i < MEMBERS; i++) {
                ServerConfig config = config(i, urls);
                Metrics memberMetrics = new Metrics();
                metrics.add(memberMetrics);
                starts.add(CompletableFuture.supplyAsync(
                        () -> {
                            try {
                                return NightjarServer.start(config, memberMetrics, ServerEnvironment.DEFAULT);
                            } catch (StartupException e) {
                                throw new AssertionError(e);
                            }
                        },
                        threads));
            }
            for (CompletableFuture<NightjarServer> started : starts) {
                servers.add(started.get(100, TimeUnit.SECONDS));
            }
        }
    }

    @AfterEach
    void stop() {
        servers.forEach(NightjarServer::close);
    }

    private static <T> T callKv(NightjarServer server, Function<KVGrpc.KVBlockingStub, T> call) {
        ManagedChannel channel = NettyChannelBuilder.forAddress(
                        server.clientAddresses().getFirst())
                .usePlaintext()
                .build();
        try {
            return call.apply(KVGrpc.newBlockingStub(channel));
        } finally {
            channel.shutdownNow();
        }
    }

    private int send(NightjarServer server, @Nullable X509Bundle certificate, HttpRequest.Builder request, String path)
            throws Exception {
        try (HttpClient client = HttpClient.newBuilder()
                .sslContext(Certificates.context(authority.getCertificate(), certificate))
                .build()) {
            URI uri = URI.create(server.peerUrls().getFirst() + path);
            return client.send(request.uri(uri).build(), HttpResponse.BodyHandlers.discarding())
                    .statusCode();
        }
    }

    private void assertRejected(NightjarServer server, @Nullable X509Bundle certificate, String path) {
        HttpRequest.Builder request = HttpRequest.newBuilder().POST(HttpRequest.BodyPublishers.ofString("x"));
        assertThatThrownBy(() -> send(server, certificate, request, path)).isInstanceOf(IOException.class);
    }

    @Test
    @Tag("full")
    void cluster_replicates_and_rejects_untrusted_peer_connections() throws Exception {
        var _ = callKv(
                servers.getFirst(),
                kv -> kv.put(PutRequest.newBuilder().setKey(KEY).build()));
        assertThat(callKv(
                                servers.getLast(),
                                kv -> kv.range(
                                        RangeRequest.newBuilder().setKey(KEY).build()))
                        .getCount())
                .isEqualTo(1);
        NightjarServer server = servers.getFirst();
        assertThat(send(server, Certificates.server(authority), HttpRequest.newBuilder(), "/members"))
                .isEqualTo(200);
        List<String> paths = new ArrayList<>(List.of("/version", "/members", "/nowhere"));
        for (PeerChannel channel : PeerChannel.values()) {
            paths.add("/raft/nightjar/" + channel.name().toLowerCase(Locale.ROOT));
        }
        X509Bundle wrongAddress = Certificates.of(authority, "10.0.0.5");
        for (String path : paths) {
            assertRejected(server, wrongAddress, path);
        }
        assertRejected(server, null, "/members");
        assertRejected(server, Certificates.server(Certificates.authority("ca")), "/members");
        assertThat(log.messages())
                .as("one line for each reason")
                .contains("rejected connection on peer endpoint")
                .hasSizeLessThan(paths.size());
        assertPeerMetrics();
    }

    private void assertPeerMetrics() {
        for (int i = 0; i < MEMBERS; i++) {
            String self = servers.get(i).memberId();
            String text = metrics.get(i).text();
            assertThat(text).contains("etcd_network_known_peers{Local=\"" + self + "\",Remote=\"" + self + "\"} 1");
            for (NightjarServer server : servers) {
                String other = server.memberId();
                if (!other.equals(self)) {
                    // Two followers may not have exchanged any message yet.
                    String bytes = server.leaderTerm() + servers.get(i).leaderTerm() > 0 ? "[1-9]" : "[0-9]";
                    String pair = "{Local=\"" + self + "\",Remote=\"" + other + "\"} 1\n";
                    assertThat(text)
                            .contains("etcd_network_known_peers" + pair, "etcd_network_active_peers" + pair)
                            .containsPattern("etcd_network_peer_sent_bytes_total\\{To=\"" + other + "\"} " + bytes)
                            .containsPattern(
                                    "etcd_network_peer_received_bytes_total\\{From=\"" + other + "\"} " + bytes);
                }
            }
        }
    }
}
