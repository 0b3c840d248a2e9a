/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.network.tls.Certificates;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import io.grpc.ManagedChannel;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.pkitesting.X509Bundle;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs a server with TLS listeners. */
@Timeout(300)
final class TlsListenersTest {
    @TempDir
    Path directory;

    private final Map<String, String> flags = new HashMap<>();

    @BeforeEach
    void setFlags() {
        flags.put("data-dir", directory.resolve("data").toString());
        flags.put("listen-peer-urls", "http://127.0.0.1:0");
        flags.put("advertise-client-urls", "https://127.0.0.1:1");
        flags.put("listen-client-urls", "https://127.0.0.1:0");
    }

    private void configureCertificate(String flagPrefix, X509Bundle certificate) throws Exception {
        flags.put(
                flagPrefix + "cert-file",
                Certificates.write(directory.resolve(flagPrefix + "cert"), certificate.getCertificatePathPEM())
                        .toString());
        flags.put(
                flagPrefix + "key-file",
                Certificates.write(directory.resolve(flagPrefix + "key"), certificate.getPrivateKeyPEM())
                        .toString());
    }

    private static String version(ServerUrl url, SSLContext context) throws Exception {
        try (HttpClient client = HttpClient.newBuilder().sslContext(context).build()) {
            return client.send(
                            HttpRequest.newBuilder(URI.create(url + "/version")).build(),
                            HttpResponse.BodyHandlers.ofString())
                    .body();
        }
    }

    private static void put(NettyChannelBuilder builder) {
        ManagedChannel channel = builder.build();
        try {
            var _ = KVGrpc.newBlockingStub(channel)
                    .put(PutRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8("key"))
                            .build());
        } finally {
            channel.shutdownNow();
        }
    }

    @Test
    void one_port_serves_clients_with_and_without_tls() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        configureCertificate("", Certificates.server(authority));
        configureCertificate("peer-", Certificates.server(authority));
        flags.put("listen-client-urls", "http://127.0.0.1:0,https://127.0.0.1:0");
        flags.put("listen-peer-urls", "https://127.0.0.1:0");
        SSLContext context = Certificates.context(authority.getCertificate(), null);
        try (NightjarServer server = NightjarServer.start(ServerConfig.of(flags))) {
            List<ServerUrl> urls = server.clientUrls();
            assertThat(urls)
                    .hasSize(2)
                    .extracting(ServerUrl::port)
                    .containsOnly(urls.getFirst().port());
            for (ServerUrl url : urls) {
                assertThat(version(url, context)).startsWith("{\"etcdserver\"");
            }
            var address = server.clientAddresses().getFirst();
            put(NettyChannelBuilder.forAddress(address).usePlaintext());
            put(NettyChannelBuilder.forAddress(address)
                    .overrideAuthority("localhost")
                    .sslContext(GrpcSslContexts.forClient()
                            .trustManager(authority.getCertificate())
                            .build()));
            assertThat(version(server.peerUrls().getFirst(), context)).startsWith("{\"etcdserver\"");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"auto-tls", "cert-file", "trusted-ca-file", "peer-auto-tls", "peer-trusted-ca-file"})
    void tls_setting_without_a_tls_listener_stops_the_start(String flag) {
        flags.put("listen-client-urls", "http://127.0.0.1:0");
        flags.put(flag, "true");

        assertThatThrownBy(() -> NightjarServer.start(ServerConfig.of(flags)).close())
                .hasMessageContaining("TLS settings would have no effect");
    }

    @Test
    void peer_behind_a_tls_proxy_accepts_only_the_settings_for_outgoing_connections() throws Exception {
        Path ca = Certificates.write(
                directory.resolve("ca"), Certificates.authority("ca").getCertificatePEM());
        flags.put("listen-client-urls", "http://127.0.0.1:0");
        flags.put("initial-advertise-peer-urls", "https://127.0.0.1:2");
        flags.put("initial-cluster", "default=https://127.0.0.1:2");
        flags.put("peer-trusted-ca-file", ca.toString());
        try (NightjarServer server = NightjarServer.start(ServerConfig.of(flags))) {
            put(NettyChannelBuilder.forAddress(server.clientAddresses().getFirst())
                    .usePlaintext());
        }

        flags.put("peer-client-cert-auth", "true");
        assertThatThrownBy(() -> NightjarServer.start(ServerConfig.of(flags)).close())
                .hasMessageContaining("--peer-client-cert-auth would have no effect");
    }

    @Test
    void auto_tls_generates_a_certificate_and_reuses_it() throws Exception {
        flags.put("auto-tls", "true");
        flags.put("peer-auto-tls", "true");
        flags.put("listen-peer-urls", "https://127.0.0.1:0");
        Path generated = directory.resolve("data", "fixtures", "client", "cert.pem");
        String first = "";
        for (int start = 0; start < 2; start++) {
            try (NightjarServer server = NightjarServer.start(ServerConfig.of(flags))) {
                put(NettyChannelBuilder.forAddress(server.clientAddresses().getFirst())
                        .sslContext(GrpcSslContexts.forClient()
                                .trustManager(generated.toFile())
                                .build()));
            }
            if (start == 0) {
                first = Files.readString(generated);
            }
        }
        assertThat(Files.readString(generated)).isEqualTo(first);
        assertThat(directory.resolve("data", "fixtures", "peer", "key.pem")).exists();
    }

    @Test
    void unix_socket_supports_tls() throws Exception {
        X509Bundle authority = Certificates.authority("ca");
        configureCertificate("", Certificates.server(authority));
        Path file = directory.resolve("socket");
        flags.put("listen-client-urls", "unixs://" + file);
        EventLoopGroup loops = new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
        try (NightjarServer _ = NightjarServer.start(ServerConfig.of(flags))) {
            put(NettyChannelBuilder.forAddress(new DomainSocketAddress(file.toString()))
                    .channelType(EpollDomainSocketChannel.class)
                    .eventLoopGroup(loops)
                    .overrideAuthority("localhost")
                    .sslContext(GrpcSslContexts.forClient()
                            .trustManager(authority.getCertificate())
                            .build()));
        } finally {
            loops.close();
        }
    }
}
