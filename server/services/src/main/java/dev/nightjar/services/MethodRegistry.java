/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.replication.admission.RetentionLimiter;
import dev.nightjar.services.audit.AuditLog;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Maps full gRPC method names to handlers, and wraps them in interception and authorization. Built once at startup. */
public final class MethodRegistry {

    /** A gRPC service. */
    public interface Service {
        /** Registers each method of the service with its access policy. */
        void register(MethodRegistry registry);
    }

    private final CallInterceptor interceptor;
    private final Authenticator authenticator;
    private final RequestPipeline pipeline;
    private final RetentionLimiter readers;
    private final Duration slowThreshold;
    private final Map<String, RawHandler> handlers = new LinkedHashMap<>();
    private @Nullable AuditLog auditLog;

    /** @param slowThreshold unary calls that take longer are logged as warnings */
    public MethodRegistry(
            CallInterceptor interceptor,
            Authenticator authenticator,
            RequestPipeline pipeline,
            RetentionLimiter readers,
            Duration slowThreshold) {
        this.interceptor = interceptor;
        this.authenticator = authenticator;
        this.pipeline = pipeline;
        this.readers = readers;
        this.slowThreshold = slowThreshold;
    }

    /** Sets the audit log of the services that are added afterwards; null for none. */
    public MethodRegistry auditTo(@Nullable AuditLog log) {
        auditLog = log;
        return this;
    }

    public MethodRegistry add(Service service) {
        service.register(this);
        return this;
    }

    public Map<String, RawHandler> handlers() {
        return handlers;
    }

    /** Registers a unary method whose handler runs once the caller has passed the policy. */
    public <M extends Message> void unary(
            MethodDescriptor<M, ?> method, AccessPolicy policy, BiConsumer<UnaryCall, M> handler) {
        described(method, policy, (call, request) -> Request.of(() -> handler.accept(call, request)));
    }

    /** Registers a unary method whose handler describes the parsed request, without acting on it. */
    public <M extends Message> void described(
            MethodDescriptor<M, ?> method, AccessPolicy policy, BiFunction<UnaryCall, M, Request> handler) {
        var marshaller = (PrototypeMarshaller<M>) method.getRequestMarshaller();
        Parser<? extends Message> parser =
                Objects.requireNonNull(marshaller.getMessagePrototype()).getParserForType();
        Class<M> type = marshaller.getMessageClass();
        rawUnary(
                method,
                policy,
                (call, message) ->
                        handler.apply(call, type.cast(ProtoParser.parseRequest(parser, message.nioBuffer()))));
    }

    /** Adds a second handler to a registered unary method, for the calls that carry the given header. */
    public <M extends Message> void unaryIfHeader(
            MethodDescriptor<M, ?> method, AccessPolicy policy, String header, BiConsumer<UnaryCall, M> handler) {
        describedIfHeader(method, policy, header, (call, request) -> Request.of(() -> handler.accept(call, request)));
    }

    /** Like {@link #unaryIfHeader}, for a handler as in {@link #described}. */
    public <M extends Message> void describedIfHeader(
            MethodDescriptor<M, ?> method,
            AccessPolicy policy,
            String header,
            BiFunction<UnaryCall, M, Request> handler) {
        String name = method.getFullMethodName();
        RawHandler plain = Objects.requireNonNull(handlers.get(name));
        described(method, policy, handler);
        RawHandler flagged = Objects.requireNonNull(handlers.get(name));
        handlers.put(name, (call, headers) -> (headers.contains(header) ? flagged : plain).start(call, headers));
    }

    /** Registers a unary method whose handler parses the request itself. */
    public void rawUnary(MethodDescriptor<?, ?> method, AccessPolicy policy, UnaryCall.Handler handler) {
        CallLog log = CallLog.of(method.getFullMethodName(), slowThreshold);
        CallAdmission admission = CallAdmission.of(method, policy);
        BiConsumer<UnaryCall, Request> submit = (call, request) -> pipeline.submit(call, admission, request);
        put(method, false, policy, (call, authorization) -> new UnaryCall(call, authorization, log, handler, submit));
    }

    /** Registers a method with one request and a stream of responses. */
    public void serverStream(MethodDescriptor<?, ?> method, AccessPolicy policy, Authorization.Handler handler) {
        put(method, true, policy, handler);
    }

    /** Registers a bidirectional stream. Its handler must {@linkplain Authorization#check check} each message. */
    public void bidirectional(MethodDescriptor<?, ?> method, Authorization.Handler handler) {
        put(method, true, AccessPolicy.USER, handler);
    }

    /** Registers a method that is neither intercepted, authorized nor audited. */
    public void unauthenticated(String fullMethod, Function<RawCall, UnauthenticatedCall<?>> handler) {
        handlers.put(fullMethod, (call, _) -> handler.apply(call));
    }

    private void put(MethodDescriptor<?, ?> method, boolean stream, AccessPolicy policy, Authorization.Handler start) {
        var described = new AuthorizedCall.Method(
                method.getFullMethodName(), method.getType(), policy, CallAdmission.of(method, policy));
        RawHandler handler = AuthorizedCall.wrap(described, authenticator, readers, start);
        if (auditLog != null) {
            RawHandler authorized = handler;
            Function<RawCall, AuditedCall> audit = AuditedCall.factory(auditLog, method);
            handler = (call, headers) -> authorized.start(audit.apply(call), headers);
        }
        handlers.put(method.getFullMethodName(), interceptor.intercept(method.getFullMethodName(), stream, handler));
    }
}
