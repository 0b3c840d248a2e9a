/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.admin;

import com.google.protobuf.Message;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.server.rpc.Errors;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Objects;

/** Replaces the request marshaller of a generated gRPC method with one that parses through {@link ProtoParser}. */
final class BoundedMarshaller<T> implements MethodDescriptor.Marshaller<T> {
    /** Health and reflection requests hold only names, and reflection copies each request into its response. */
    private static final int MAX_REQUEST_BYTES = 4 << 10;

    private final PrototypeMarshaller<T> generated;

    private BoundedMarshaller(PrototypeMarshaller<T> generated) {
        this.generated = generated;
    }

    /** Returns the service with this marshaller for the requests of all its methods. */
    static ServerServiceDefinition install(ServerServiceDefinition service) {
        ServerServiceDefinition.Builder bounded =
                ServerServiceDefinition.builder(service.getServiceDescriptor().getName());
        service.getMethods().forEach(method -> bounded.addMethod(install(method)));
        return bounded.build();
    }

    private static <Q, R> ServerMethodDefinition<Q, R> install(ServerMethodDefinition<Q, R> definition) {
        MethodDescriptor<Q, R> method = definition.getMethodDescriptor();
        var requests = new BoundedMarshaller<>((PrototypeMarshaller<Q>) method.getRequestMarshaller());
        return ServerMethodDefinition.create(
                method.toBuilder(requests, method.getResponseMarshaller()).build(), definition.getServerCallHandler());
    }

    @Override
    public InputStream stream(T value) {
        return generated.stream(value);
    }

    @Override
    public T parse(InputStream stream) {
        Message prototype = (Message) Objects.requireNonNull(generated.getMessagePrototype());
        try {
            ByteBuffer bytes = ByteBuffer.wrap(stream.readAllBytes());
            Message request = ProtoParser.parseRequest(prototype.getParserForType(), bytes);
            if (request.getSerializedSize() > MAX_REQUEST_BYTES) {
                throw Errors.status(ApiError.REQUEST_TOO_LARGE).asRuntimeException();
            }
            return generated.getMessageClass().cast(request);
        } catch (IOException e) {
            throw Errors.malformed(e).asRuntimeException();
        }
    }
}
