/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import dev.nightjar.integration.logging.TraceCollector;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import io.grpc.CallOptions;
import io.grpc.MethodDescriptor;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import io.grpc.reflection.v1.ServerReflectionRequest;
import io.grpc.stub.ClientCalls;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Exercises each feature that needs its own library, because relocation and minimization can break any of them. */
@Tag("packaging")
class ShadedServerTest {
    private static final Duration TIMEOUT = ServerUnderTest.START_TIMEOUT;

    @TempDir
    Path directory;

    private final List<ServerUnderTest> servers = new ArrayList<>();

    @AfterEach
    void assertNoLinkageErrors() {
        servers.forEach(ServerUnderTest::close);
        for (ServerUnderTest server : servers) {
            assertThat(server.output().lines())
                    .noneMatch(line -> line.matches(".*(NoClassDefFound|ClassNotFound|NoSuchMethod|ServiceConfig).*"));
        }
    }

    private ServerUnderTest newEmbeddedServer(String... flags) {
        ServerUnderTest server = new EmbeddedProcess(directory.resolve("server" + servers.size()), List.of(flags));
        servers.add(server);
        return server;
    }

    @Test
    void log_is_concise_and_host_library_properties_are_ignored() throws IOException {
        Path prometheus = Files.writeString(directory.resolve("p"), "io.prometheus.metrics.exemplars_enabled=bad");
        ServerUnderTest server = newEmbeddedServer(
                "-Dslf4j.provider=ch.qos.logback.classic.spi.LogbackServiceProvider",
                "-Dprometheus.config=" + prometheus,
                "-Dio.prometheus.metrics.histogram_native_initial_schema=bad",
                "-Dio.netty.maxDirectMemory=1",
                "-Dio.opentelemetry.context.contextStorageProvider=bad");
        server.start();
        try (ApiClient api = new ApiClient(server.endpoint())) {
            assertThat(api.put("a", "1")).isGreaterThan(1);
        }
        var _ = server.terminate();

        // Ignore SLF4J's notice about the property, and slow-request warnings on a loaded machine.
        assertThat(server.output().lines())
                .filteredOn(line -> !line.startsWith("SLF4J(I)") && !line.equals(ServerUnderTest.READY))
                .filteredOn(line -> !line.contains(" took too long") && !line.contains(" -- slow "))
                .filteredOn(line -> !line.matches(".* WARN .* -- request stats: .*"))
                .hasSizeLessThan(25)
                .allMatch(line -> line.matches("\\S+ \\[.*] INFO dev\\.nightjar\\.(?!internal).*"))
                .anyMatch(line -> line.contains("opened backend db: path=" + server.dataDirectory()));
    }

    @Test
    void encrypted_backup_and_restore_work() throws IOException {
        String[] flags = {
            "--backup-url="
                    + Files.createDirectory(directory.resolve("archive")).toUri(),
            "--backup-key-file=" + Files.writeString(directory.resolve("key"), "k".repeat(32)),
            "--backup-interval=100ms",
            "--backup-restore=if-exists"
        };
        ServerUnderTest lost = newEmbeddedServer(flags);
        lost.start();
        try (ApiClient api = new ApiClient(lost.endpoint())) {
            long revision = api.put("a", "1");
            Await.until("the backup", TIMEOUT, () -> ServerHttp.metric(lost, "nightjar_backup_revision") == revision);
        }
        lost.kill();

        ServerUnderTest restored = newEmbeddedServer(flags);
        restored.start();
        try (ApiClient api = new ApiClient(restored.endpoint())) {
            assertThat(api.delete("a").getDeleted()).isEqualTo(1);
        }
    }

    @Test
    void backup_to_s3_is_refused() {
        ServerUnderTest server = newEmbeddedServer("--backup-url=s3://bucket?endpoint=http://127.0.0.1:1");
        server.launch();

        assertThat(server.awaitExit(TIMEOUT)).isNotZero();
        assertThat(server.output().lines())
                .anyMatch(line -> line.contains("invalid --backup-url: s3:// URLs need the standalone server"));
    }

    @Test
    void local_cache_works() {
        ServerUnderTest server = newEmbeddedServer("-Dhost.cache=true");
        server.start();
        try (ApiClient api = new ApiClient(server.endpoint())) {
            var _ = api.put("cached/a", "1");
        }
        server.output().await("cache: [cached/a]", TIMEOUT);
    }

    @Test
    void gateway_metrics_profiles_reflection_and_tracing_work() throws IOException {
        try (TraceCollector collector = new TraceCollector()) {
            ServerUnderTest server = newEmbeddedServer(
                    "--enable-pprof=true",
                    "--enable-distributed-tracing=true",
                    "--distributed-tracing-address=" + collector.address(),
                    "--distributed-tracing-sampling-rate=1000000");
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                var _ = api.put("a", "1");
                assertThat(describe(api, "etcdserverpb.KV"))
                        .isEqualTo(FileDescriptorProto.parseFrom(
                                RangeRequest.getDescriptor().getFile().toProto().toByteString()));
            }
            assertThat(ServerHttp.send(server.endpoint(), "POST", "/v3/kv/range", "{\"key\":\"YQ==\"}")
                            .body())
                    .contains("\"value\":\"MQ==\"");
            assertThat(ServerHttp.metric(server, "etcd_mvcc_put_total")).isEqualTo(1);
            for (String path : List.of("/health", "/version", "/debug/vars", "/debug/pprof/profile?seconds=1")) {
                assertThat(ServerHttp.get(server, path).statusCode()).as(path).isEqualTo(200);
            }
            var _ = server.terminate();

            assertThat(collector.spans()).anyMatch(span -> span.name().equals("etcdserverpb.KV/Put"));
        }
    }

    private static FileDescriptorProto describe(ApiClient api, String symbol) throws IOException {
        var method = ServerReflectionGrpc.getServerReflectionInfoMethod().toBuilder()
                .setType(MethodDescriptor.MethodType.SERVER_STREAMING)
                .build();
        var request = ServerReflectionRequest.newBuilder()
                .setFileContainingSymbol(symbol)
                .build();
        var response = ClientCalls.blockingServerStreamingCall(api.channel(), method, CallOptions.DEFAULT, request)
                .next();
        return FileDescriptorProto.parseFrom(
                response.getFileDescriptorResponse().getFileDescriptorProto(0));
    }

    @Test
    void client_certificates_passwords_and_jwt_work() {
        CertificateFiles files = new CertificateFiles(directory.resolve("tls"));
        ServerUnderTest server = newEmbeddedServer(
                "--cert-file=" + files.certificate("server"),
                "--key-file=" + files.key("server"),
                "--trusted-ca-file=" + files.authority(),
                "--client-cert-allowed-hostname=127.0.0.1",
                "--bcrypt-cost=4",
                "--auth-token=jwt,sign-method=ES256,priv-key=" + files.key("server"));
        server.start();

        CertificateFiles untrustedFiles = new CertificateFiles(directory.resolve("others"));
        try (ApiClient api = new ApiClient(server.endpoint(), files.client("client"));
                ApiClient untrusted = new ApiClient(server.endpoint(), trustingClient(untrustedFiles))) {
            assertThatThrownBy(() -> untrusted.put("a", "1")).hasMessageStartingWith("UNAVAILABLE");
            assertThat(Accounts.enable(api).put("a", "1")).isGreaterThan(1);
            assertThat(Accounts.token(api, Accounts.ROOT)).startsWith("eyJ");
        }
    }

    private static SslContext trustingClient(CertificateFiles files) {
        try {
            return GrpcSslContexts.forClient()
                    .trustManager(InsecureTrustManagerFactory.INSTANCE)
                    .keyManager(
                            files.certificate("client").toFile(),
                            files.key("client").toFile())
                    .build();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void discovery_auto_tls_snapshot_transfer_and_restart_work() {
        ServerUnderTest discovery = newEmbeddedServer();
        discovery.start();
        try (ApiClient api = new ApiClient(discovery.endpoint())) {
            var _ = api.put("/_etcd/registry/t/_config/size", "1");
        }
        String firstPeer = "https://127.0.0.1:" + Ports.free();
        ServerUnderTest first = newMember(
                "first",
                firstPeer,
                "--initial-cluster=",
                "--discovery-token=t",
                "--discovery-endpoints=" + discovery.endpoint());
        first.start();
        discovery.close();

        String secondPeer = "https://127.0.0.1:" + Ports.free();
        try (ApiClient api = new ApiClient(first.endpoint())) {
            // The log is truncated at the second snapshot.
            Await.until("three snapshots", TIMEOUT, () -> {
                var _ = api.put("a", "1");
                return first.output().lines().stream()
                                .filter(line -> line.contains("saved snapshot"))
                                .count()
                        >= 3;
            });
            var _ = api.cluster()
                    .memberAdd(MemberAddRequest.newBuilder()
                            .addPeerURLs(secondPeer)
                            .build());
        }
        ServerUnderTest second = newMember(
                "second",
                secondPeer,
                "--initial-cluster=first=" + firstPeer + ",second=" + secondPeer,
                "--initial-cluster-state=existing");
        second.start();
        second.output().await("applied snapshot", Duration.ofSeconds(30));
        second.kill();
        second.start();

        try (ApiClient api = new ApiClient(second.endpoint())) {
            var request = RangeRequest.newBuilder()
                    .setKey(ByteString.copyFromUtf8("a"))
                    .setSerializable(true);
            assertThat(api.kv().range(request.build()).getCount()).isEqualTo(1);
        }
    }

    private ServerUnderTest newMember(String name, String peerUrl, String... extraFlags) {
        List<String> flags = new ArrayList<>(List.of(
                "--name=" + name,
                "--peer-auto-tls=true",
                "--snapshot-count=10",
                "--listen-peer-urls=" + peerUrl,
                "--initial-advertise-peer-urls=" + peerUrl));
        flags.addAll(List.of(extraFlags));
        return newEmbeddedServer(flags.toArray(String[]::new));
    }
}
