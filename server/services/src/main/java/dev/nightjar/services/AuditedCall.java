/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.nightjar.services.UnaryCall.TracedCall;
import dev.nightjar.services.audit.AuditEvent;
import dev.nightjar.services.audit.AuditEvent.Outcome;
import dev.nightjar.services.audit.AuditLog;
import dev.nightjar.services.audit.AuditPolicy;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.wire.RawCall;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.util.NetUtil;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Records a call in the audit log when it ends, if it was denied or if its handler received a request of an audited
 * method. The outcome is taken from the call's status, so it makes no difference where a denial was decided, and a
 * denial that a read barrier reverses is never seen. Confined to the call's event loop.
 */
sealed class AuditedCall extends ForwardingCall {
    private final AuditLog log;
    private final MethodDescriptor<?, ?> method;
    private final String action;
    private String user = "";

    /** Null until the request of an audited method has reached its handler. */
    private @Nullable Map<String, String> target;

    private boolean ended;

    private AuditedCall(RawCall call, AuditLog log, MethodDescriptor<?, ?> method, String action) {
        super(call);
        this.log = log;
        this.method = method;
        this.action = action;
    }

    /** Returns a function that wraps the calls of a method. */
    static Function<RawCall, AuditedCall> factory(AuditLog log, MethodDescriptor<?, ?> method) {
        String action = Objects.requireNonNull(method.getBareMethodName());
        return call -> call instanceof TracedCall traced
                ? new Traced(traced, log, method, action)
                : new AuditedCall(call, log, method, action);
    }

    void onAuthenticated(Caller caller) {
        user = caller.user();
    }

    /** Called before the handler receives a message. A unary request may still be denied. */
    void onRequest(ByteBuf message) {
        if (AuditPolicy.isAudited(action)
                && method.getRequestMarshaller() instanceof PrototypeMarshaller<?> marshaller
                && marshaller.getMessagePrototype() instanceof Message prototype) {
            try {
                target =
                        AuditPolicy.target(ProtoParser.parseRequest(prototype.getParserForType(), message.nioBuffer()));
            } catch (InvalidProtocolBufferException e) {
                target = null; // the handler rejects it
            }
        }
    }

    /** Records the denial of one message of a stream that stays open. */
    void onDenied(ApiError error) {
        add(Outcome.DENIED, error.text());
    }

    /** Called if the call ends without the handler's result. A change that was proposed may still commit. */
    void onCancel(Status status) {
        end(Outcome.UNKNOWN, status);
    }

    @Override
    protected void onClose(Status status) {
        // "user name is empty" usually means that there are no credentials, but here it is about the new user.
        boolean invalidName = target != null && action.equals("UserAdd") && "".equals(target.get("user"));
        end(invalidName ? Outcome.FAILED : AuditPolicy.outcome(status), status);
    }

    private void end(Outcome outcome, Status status) {
        if (!ended && (target != null || outcome == Outcome.DENIED)) {
            add(outcome, Objects.requireNonNullElse(status.getDescription(), ""));
        }
        ended = true;
    }

    private void add(Outcome outcome, String error) {
        Map<String, String> subject = target == null ? Map.of() : target;
        boolean loggedIn = outcome == Outcome.OK && action.equals(AuditPolicy.LOGIN);
        var origin = new AuditEvent.Origin(
                loggedIn ? subject.getOrDefault("user", "") : user,
                clientName(),
                remoteAddress() instanceof InetSocketAddress inet ? NetUtil.toSocketAddressString(inet) : "",
                transportName());
        log.add(new AuditEvent(action, origin, subject, outcome, error));
    }

    /** Keeps a traced call recognizable to its handler. */
    private static final class Traced extends AuditedCall implements TracedCall {
        private final TracedCall traced;

        Traced(TracedCall call, AuditLog log, MethodDescriptor<?, ?> method, String action) {
            super(call, log, method, action);
            this.traced = call;
        }

        @Override
        public void step(String name, long startNanos, long endNanos) {
            traced.step(name, startNanos, endNanos);
        }
    }
}
