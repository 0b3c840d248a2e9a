/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.admin;

import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.InternalServer;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServiceDescriptor;
import io.grpc.protobuf.services.ProtoReflectionServiceV1;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Server reflection, for tools such as grpcurl. It uses grpc-java's implementation, which looks up the services in a
 * {@link Server}, and supplies a stub that has only their descriptors.
 */
public final class ReflectionService {
    /** The current and the legacy method name; both use the same messages. */
    public static final List<String> METHODS = List.of(
            "grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
            "grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo");

    private ReflectionService() {}

    /** Returns a reflection service that describes {@code services} and itself. */
    public static ServerServiceDefinition of(List<ServiceDescriptor> services) {
        ServerServiceDefinition reflection =
                ProtoReflectionServiceV1.newInstance().bindService();
        Server server = new StubServer(Stream.concat(services.stream(), Stream.of(reflection.getServiceDescriptor()))
                .map(ReflectionService::definition)
                .toList());
        return ServerInterceptors.intercept(BoundedMarshaller.install(reflection), new ServerInterceptor() {
            @Override
            public <Q, R> ServerCall.Listener<Q> interceptCall(
                    ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
                Context context = Context.current().withValue(InternalServer.SERVER_CONTEXT_KEY, server);
                return Contexts.interceptCall(context, call, headers, next);
            }
        });
    }

    private static ServerServiceDefinition definition(ServiceDescriptor service) {
        ServerServiceDefinition.Builder definition = ServerServiceDefinition.builder(service);
        for (MethodDescriptor<?, ?> method : service.getMethods()) {
            definition.addMethod(method, (_, _) -> {
                throw new UnsupportedOperationException("descriptor only");
            });
        }
        return definition.build();
    }

    /** A server that only lists services. */
    private static final class StubServer extends Server {
        private final List<ServerServiceDefinition> services;

        StubServer(List<ServerServiceDefinition> services) {
            this.services = services;
        }

        @Override
        public List<ServerServiceDefinition> getImmutableServices() {
            return services;
        }

        @Override
        public Server start() {
            throw new UnsupportedOperationException();
        }

        @Override
        public Server shutdown() {
            return this;
        }

        @Override
        public Server shutdownNow() {
            return this;
        }

        @Override
        public boolean isShutdown() {
            return false;
        }

        @Override
        public boolean isTerminated() {
            return false;
        }

        @Override
        public boolean awaitTermination(long timeout, TimeUnit unit) {
            return false;
        }

        @Override
        public void awaitTermination() {
            throw new UnsupportedOperationException();
        }
    }
}
