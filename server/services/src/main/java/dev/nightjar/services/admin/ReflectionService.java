/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.services.UnauthenticatedCall;
import dev.nightjar.wire.RawCall;
import io.grpc.ServiceDescriptor;
import io.grpc.Status;
import io.grpc.protobuf.ProtoFileDescriptorSupplier;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import io.grpc.reflection.v1.ServerReflectionRequest;
import io.grpc.reflection.v1.ServerReflectionResponse;
import io.grpc.reflection.v1.ServiceResponse;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Server reflection, for tools such as grpcurl. Thread-safe. */
public final class ReflectionService implements MethodRegistry.Service {
    /** The current and the legacy method name; both use the same messages. */
    public static final List<String> METHODS = List.of(
            "grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
            "grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo");

    private final List<ServiceDescriptor> services;

    /** Built by the first request, because it loads all descriptors. Racing threads build equal ones. */
    private volatile @Nullable DescriptorIndex index;

    /** Describes {@code services} and itself. */
    public ReflectionService(List<ServiceDescriptor> services) {
        this.services = services;
    }

    @Override
    public void register(MethodRegistry registry) {
        METHODS.forEach(method -> registry.unauthenticated(method, ReflectionCall::new));
    }

    /** Holds at most one request, and builds its response only when the call is writable. */
    private final class ReflectionCall extends UnauthenticatedCall<ServerReflectionRequest> {
        private @Nullable ServerReflectionRequest pending;
        private boolean halfClosed;

        ReflectionCall(RawCall call) {
            super(call, ServerReflectionRequest.parser());
        }

        @Override
        protected void onRequest(ServerReflectionRequest request) {
            pending = request;
            call.setAutoRead(false);
            onWritable();
        }

        @Override
        public void onHalfClose() {
            halfClosed = true;
            if (pending == null) {
                call.finish(Status.OK);
            }
        }

        @Override
        public void onWritable() {
            ServerReflectionRequest request = pending;
            if (request == null || !call.isWritable()) {
                return;
            }
            pending = null;
            if (index == null) {
                index = new DescriptorIndex(services);
            }
            ServerReflectionResponse.Builder response = index.query(request);
            response.setValidHost(request.getHost()).setOriginalRequest(request);
            call.send(ProtoEncoding.frame(call, response.build()));
            if (halfClosed) {
                call.finish(Status.OK);
            } else {
                call.setAutoRead(true);
            }
        }

        @Override
        public void onCancel(Status status) {
            pending = null;
        }
    }

    /** The proto files of the services, by name, symbol and extension. Immutable. */
    private static final class DescriptorIndex {
        private final List<ServiceResponse> names = new ArrayList<>();
        private final Map<String, FileDescriptor> files = new HashMap<>();
        private final Map<String, FileDescriptor> symbols = new HashMap<>();
        private final Map<String, Map<Integer, FileDescriptor>> extensions = new HashMap<>();

        DescriptorIndex(List<ServiceDescriptor> services) {
            services.forEach(this::addService);
            addService(ServerReflectionGrpc.getServiceDescriptor());
            for (FileDescriptor file : files.values()) {
                for (var service : file.getServices()) {
                    symbols.put(service.getFullName(), file);
                    service.getMethods().forEach(method -> symbols.put(method.getFullName(), file));
                }
                addTypes(file.getMessageTypes(), file.getExtensions());
            }
        }

        private void addService(ServiceDescriptor service) {
            names.add(ServiceResponse.newBuilder().setName(service.getName()).build());
            var schema = (ProtoFileDescriptorSupplier) Objects.requireNonNull(service.getSchemaDescriptor());
            withImports(schema.getFileDescriptor()).forEach(file -> files.put(file.getName(), file));
        }

        private void addTypes(List<Descriptor> types, List<FieldDescriptor> extensionFields) {
            for (Descriptor type : types) {
                symbols.put(type.getFullName(), type.getFile());
                addTypes(type.getNestedTypes(), type.getExtensions());
            }
            for (FieldDescriptor field : extensionFields) {
                extensions
                        .computeIfAbsent(field.getContainingType().getFullName(), _ -> new HashMap<>())
                        .put(field.getNumber(), field.getFile());
            }
        }

        private static List<FileDescriptor> withImports(FileDescriptor file) {
            List<FileDescriptor> all = new ArrayList<>(List.of(file));
            for (int i = 0; i < all.size(); i++) {
                all.addAll(all.get(i).getDependencies().stream()
                        .filter(each -> !all.contains(each))
                        .toList());
            }
            return all;
        }

        ServerReflectionResponse.Builder query(ServerReflectionRequest request) {
            return switch (request.getMessageRequestCase()) {
                case FILE_BY_FILENAME -> describe(files.get(request.getFileByFilename()), "File");
                case FILE_CONTAINING_SYMBOL -> describe(symbols.get(request.getFileContainingSymbol()), "Symbol");
                case FILE_CONTAINING_EXTENSION -> {
                    var extension = request.getFileContainingExtension();
                    var byNumber = extensions.getOrDefault(extension.getContainingType(), Map.of());
                    yield describe(byNumber.get(extension.getExtensionNumber()), "Extension");
                }
                case ALL_EXTENSION_NUMBERS_OF_TYPE -> listExtensions(request.getAllExtensionNumbersOfType());
                case LIST_SERVICES -> {
                    var response = ServerReflectionResponse.newBuilder();
                    response.getListServicesResponseBuilder().addAllService(names);
                    yield response;
                }
                case MESSAGEREQUEST_NOT_SET ->
                    error(Status.Code.UNIMPLEMENTED, "not implemented " + request.getMessageRequestCase());
            };
        }

        private ServerReflectionResponse.Builder listExtensions(String type) {
            Map<Integer, FileDescriptor> found = extensions.get(type);
            if (found == null) {
                return error(Status.Code.NOT_FOUND, "Type not found.");
            }
            var response = ServerReflectionResponse.newBuilder();
            response.getAllExtensionNumbersResponseBuilder()
                    .setBaseTypeName(type)
                    .addAllExtensionNumber(found.keySet());
            return response;
        }

        private static ServerReflectionResponse.Builder describe(@Nullable FileDescriptor file, String kind) {
            if (file == null) {
                return error(Status.Code.NOT_FOUND, kind + " not found.");
            }
            var response = ServerReflectionResponse.newBuilder();
            var protos = response.getFileDescriptorResponseBuilder();
            withImports(file)
                    .forEach(
                            each -> protos.addFileDescriptorProto(each.toProto().toByteString()));
            return response;
        }

        private static ServerReflectionResponse.Builder error(Status.Code code, String message) {
            var response = ServerReflectionResponse.newBuilder();
            response.getErrorResponseBuilder().setErrorCode(code.value()).setErrorMessage(message);
            return response;
        }
    }
}
