/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerKind;
import io.grpc.CallOptions;
import io.grpc.MethodDescriptor;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import io.grpc.reflection.v1.ServerReflectionRequest;
import io.grpc.reflection.v1.ServerReflectionResponse;
import io.grpc.reflection.v1.ServiceResponse;
import io.grpc.stub.ClientCalls;
import java.util.List;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** gRPC server reflection, in both v1 and v1alpha. */
class ReflectionTest {
    @RegisterExtension
    final FreshServer server = new FreshServer(ServerKind.NIGHTJAR).local();

    private ServerReflectionResponse query(String version, ServerReflectionRequest request) {
        MethodDescriptor<ServerReflectionRequest, ServerReflectionResponse> method =
                ServerReflectionGrpc.getServerReflectionInfoMethod().toBuilder()
                        .setType(MethodDescriptor.MethodType.SERVER_STREAMING)
                        .setFullMethodName("grpc.reflection." + version + ".ServerReflection/ServerReflectionInfo")
                        .build();
        return ClientCalls.blockingServerStreamingCall(server.api().channel(), method, CallOptions.DEFAULT, request)
                .next();
    }

    @ParameterizedTest
    @ValueSource(strings = {"v1", "v1alpha"})
    void services_and_messages_are_described(String version) throws InvalidProtocolBufferException {
        List<String> services = query(
                        version,
                        ServerReflectionRequest.newBuilder().setListServices("").build())
                .getListServicesResponse()
                .getServiceList()
                .stream()
                .map(ServiceResponse::getName)
                .toList();
        assertThat(services)
                .contains(
                        "etcdserverpb.KV",
                        "etcdserverpb.Watch",
                        "v3lockpb.Lock",
                        "nightjar.v1.Admin",
                        "grpc.health.v1.Health");

        ServerReflectionResponse file = query(
                version,
                ServerReflectionRequest.newBuilder()
                        .setFileContainingSymbol("etcdserverpb.WatchRequest")
                        .build());
        FileDescriptorProto first =
                FileDescriptorProto.parseFrom(file.getFileDescriptorResponse().getFileDescriptorProto(0));
        assertThat(first.getPackage()).isEqualTo("etcdserverpb");
        assertThat(first.getMessageTypeList()).anyMatch(type -> type.getName().equals("WatchRequest"));
    }
}
