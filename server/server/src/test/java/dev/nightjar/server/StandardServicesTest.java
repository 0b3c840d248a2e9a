/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.config.ServerConfig;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.health.HealthCheckRequest;
import dev.nightjar.proto.health.HealthCheckResponse.ServingStatus;
import dev.nightjar.proto.health.HealthGrpc;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.services.ProtoReflectionServiceV1;
import io.grpc.reflection.v1.ExtensionRequest;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import io.grpc.reflection.v1.ServerReflectionRequest;
import io.grpc.reflection.v1.ServerReflectionResponse;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** gRPC's health and reflection services. */
@Timeout(120)
final class StandardServicesTest {
    private NightjarServer server;
    private ManagedChannel channel;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        String url = "http://127.0.0.1:0";
        server = NightjarServer.start(ServerConfig.of(Map.of(
                "data-dir", directory.resolve("data").toString(),
                "listen-peer-urls", url,
                "listen-client-urls", url,
                "advertise-client-urls", url)));
        channel = connect(server.clientAddresses().getFirst());
    }

    @AfterEach
    void stop() {
        channel.shutdownNow();
        server.close();
    }

    private static ManagedChannel connect(SocketAddress address) {
        return NettyChannelBuilder.forAddress(address).usePlaintext().build();
    }

    private static HealthCheckRequest service(String name) {
        return HealthCheckRequest.newBuilder().setService(name).build();
    }

    @Test
    void health_knows_only_the_empty_service_name() {
        var health = HealthGrpc.newBlockingStub(channel);

        assertThat(health.check(service("")).getStatus()).isEqualTo(ServingStatus.SERVING);
        assertThat(health.watch(service("")).next().getStatus()).isEqualTo(ServingStatus.SERVING);
        assertThat(health.watch(service("x")).next().getStatus()).isEqualTo(ServingStatus.SERVICE_UNKNOWN);
        assertThatThrownBy(() -> health.check(service("x"))).hasMessage("NOT_FOUND: unknown service");
        assertThatThrownBy(() -> health.check(service("x".repeat(4096)))).hasMessageContaining("request is too large");
    }

    private static ServerReflectionRequest.Builder request() {
        return ServerReflectionRequest.newBuilder().setHost("host");
    }

    @Test
    void reflection_responds_like_grpc_java() throws Exception {
        String options = "google.protobuf.FieldOptions";
        var extension = ExtensionRequest.newBuilder().setContainingType(options);
        List<ServerReflectionRequest.Builder> requests = List.of(
                request(),
                request().setFileByFilename("mvccpb/kv.proto"),
                request().setFileByFilename("missing"),
                request().setFileContainingSymbol("etcdserverpb.KV"),
                request().setFileContainingSymbol("etcdserverpb.KV.Put"),
                request().setFileContainingSymbol("google.protobuf.DescriptorProto.ReservedRange"),
                request().setFileContainingSymbol("grpc.reflection.v1.ServerReflection"),
                request().setFileContainingSymbol("missing"),
                request().setFileContainingExtension(extension.setExtensionNumber(50_001)),
                request().setFileContainingExtension(extension.setExtensionNumber(1)),
                request().setAllExtensionNumbersOfType(options),
                request().setAllExtensionNumbersOfType("mvccpb.KeyValue"));
        Server reference = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .addService(new KVGrpc.KVImplBase() {})
                .addService(ProtoReflectionServiceV1.newInstance())
                .build()
                .start();
        ManagedChannel referenceChannel = connect(reference.getListenSockets().getFirst());
        try {
            assertThat(reflect(channel, requests)).isEqualTo(reflect(referenceChannel, requests));
        } finally {
            referenceChannel.shutdownNow();
            reference.shutdownNow().awaitTermination();
        }
    }

    @Test
    void reflection_resumes_when_the_client_reads() throws Exception {
        // The responses are several times larger than the client's window and the stream's queue.
        var requests = Collections.nCopies(400, request().setFileContainingSymbol("etcdserverpb.KV"));

        assertThat(reflect(channel, requests)).hasSameSizeAs(requests);
    }

    /** Sends all requests before it reads a response. */
    private static List<ServerReflectionResponse> reflect(
            ManagedChannel target, List<ServerReflectionRequest.Builder> requests) throws Exception {
        var call = ServerReflectionGrpc.newBlockingV2Stub(target).serverReflectionInfo();
        for (ServerReflectionRequest.Builder request : requests) {
            assertThat(call.write(request.build())).isTrue();
        }
        call.halfClose();
        List<ServerReflectionResponse> responses = new ArrayList<>();
        for (var response = call.read(); response != null; response = call.read()) {
            responses.add(response);
        }
        return responses;
    }
}
