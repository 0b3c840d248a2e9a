/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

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
 * Lets tools such as grpcurl ask which services there are and what their messages look like. Serves gRPC's own service
 * for that, which looks for the services in a {@link Server}: here one that only knows their names.
 */
public final class ReflectionService {
    /** Full names of the method, today's and the one that older tools call; their messages are the same. */
    public static final List<String> METHODS = List.of(
            "grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
            "grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo");

    private ReflectionService() {}

    /** Describes {@code services} and itself. */
    public static ServerServiceDefinition of(List<ServiceDescriptor> services) {
        ServerServiceDefinition reflection =
                ProtoReflectionServiceV1.newInstance().bindService();
        Server described =
                new DescribedServer(Stream.concat(services.stream(), Stream.of(reflection.getServiceDescriptor()))
                        .map(ReflectionService::definition)
                        .toList());
        return ServerInterceptors.intercept(BoundedMarshaller.install(reflection), new ServerInterceptor() {
            @Override
            public <Q, R> ServerCall.Listener<Q> interceptCall(
                    ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
                Context context = Context.current().withValue(InternalServer.SERVER_CONTEXT_KEY, described);
                return Contexts.interceptCall(context, call, headers, next);
            }
        });
    }

    private static ServerServiceDefinition definition(ServiceDescriptor service) {
        ServerServiceDefinition.Builder definition = ServerServiceDefinition.builder(service);
        for (MethodDescriptor<?, ?> method : service.getMethods()) {
            add(definition, method);
        }
        return definition.build();
    }

    private static <Q, R> void add(ServerServiceDefinition.Builder definition, MethodDescriptor<Q, R> method) {
        definition.addMethod(method, (_, _) -> {
            throw new UnsupportedOperationException("here to be described, not to be called");
        });
    }

    /** Has services, but does not run. */
    private static final class DescribedServer extends Server {
        private final List<ServerServiceDefinition> services;

        DescribedServer(List<ServerServiceDefinition> services) {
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
