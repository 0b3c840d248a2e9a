/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.AuthException;
import dev.nightjar.CompactedException;
import dev.nightjar.NightjarException;
import dev.nightjar.UnavailableException;
import dev.nightjar.api.etcdserverpb.AuthGrpc;
import dev.nightjar.api.etcdserverpb.AuthenticateRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.wire.inprocess.InProcessResponses;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Blocking calls to a server in this JVM, with login and with the exceptions of the public API. Thread-safe. */
public final class Rpc {
    /** A token can become stale again between the login and the request, if users or roles change. */
    private static final int MAX_LOGINS = 3;

    private final Supplier<NightjarServer> server;
    private final InProcessStore.@Nullable Login login;
    private final Duration timeout;
    private volatile @Nullable String token;

    /**
     * Creates a client.
     *
     * @param server supplies the target of each call
     * @param login null to send no credentials
     * @param timeout for each call, including its login
     */
    public Rpc(Supplier<NightjarServer> server, InProcessStore.@Nullable Login login, Duration timeout) {
        this.server = server;
        this.login = login;
        this.timeout = timeout;
    }

    /** Returns a client of the same server with other credentials. */
    Rpc as(InProcessStore.Login other) {
        return new Rpc(server, other, timeout);
    }

    Duration timeout() {
        return timeout;
    }

    /** Sends a request and returns the first response. */
    public <Q extends Message, R extends Message> R call(MethodDescriptor<Q, R> method, Q request) {
        return authenticated(attempt -> attempt.call(method, request));
    }

    /**
     * Runs an action, and repeats it after a login if its token was missing or stale. Such an attempt had no effect.
     */
    <T> T authenticated(Function<Attempt, T> action) {
        long deadline = System.nanoTime() + Math.min(TimeUnit.NANOSECONDS.convert(timeout), Long.MAX_VALUE / 2);
        for (int logins = 0; ; logins++) {
            String current = token;
            try {
                return action.apply(new Attempt(server.get(), current, deadline));
            } catch (AuthException e) {
                boolean forbidden =
                        current != null && ApiError.PERMISSION_DENIED.text().equals(e.getMessage());
                if (login == null || forbidden || logins == MAX_LOGINS) {
                    throw e;
                }
                AuthenticateRequest request = AuthenticateRequest.newBuilder()
                        .setName(login.user())
                        .setPassword(login.password())
                        .build();
                token = new Attempt(server.get(), null, deadline)
                        .call(AuthGrpc.getAuthenticateMethod(), request)
                        .getToken();
            }
        }
    }

    /** One attempt of a request, with a fixed server and token. */
    record Attempt(NightjarServer server, @Nullable String token, long deadlineNanos) {
        InProcessResponses start(MethodDescriptor<?, ?> method, Message request) {
            return start(method, request, Map.of());
        }

        InProcessResponses start(MethodDescriptor<?, ?> method, Message request, Map<String, String> extraMetadata) {
            Map<String, String> metadata = new HashMap<>(extraMetadata);
            if (token != null) {
                metadata.put("token", token);
            }
            return server.inProcess().call(method.getFullMethodName(), metadata, request.toByteArray());
        }

        <R extends Message> R call(MethodDescriptor<?, R> method, Message request) {
            InProcessResponses responses = start(method, request);
            return parse(parser(method), take(responses));
        }

        /** Waits for the next message. If that fails, the call is cancelled. */
        byte[] take(InProcessResponses responses) {
            try {
                byte[] message = responses.take(deadlineNanos - System.nanoTime());
                if (message == null) {
                    throw exception(Objects.requireNonNull(responses.status()));
                }
                return message;
            } catch (TimeoutException e) {
                responses.cancel();
                throw new UnavailableException(ApiError.TIMEOUT.text(), e);
            } catch (InterruptedException e) {
                responses.cancel();
                Thread.currentThread().interrupt();
                throw new UnavailableException("interrupted while waiting for the response", e);
            }
        }

        private NightjarException exception(Status status) {
            return ApiError.COMPACTED.text().equals(status.getDescription())
                    ? new CompactedException(ApiError.COMPACTED.text(), server.compactedRevision())
                    : Errors.of(status);
        }
    }

    @SuppressWarnings("unchecked") // a message's parser produces its own type
    private static <R extends Message> Parser<R> parser(MethodDescriptor<?, R> method) {
        R prototype = ((MethodDescriptor.PrototypeMarshaller<R>) method.getResponseMarshaller()).getMessagePrototype();
        return (Parser<R>) Objects.requireNonNull(prototype).getParserForType();
    }

    static <R extends Message> R parse(Parser<R> parser, byte[] message) {
        try {
            return ProtoParser.parse(parser, message);
        } catch (InvalidProtocolBufferException e) {
            throw new NightjarException("the server sent a malformed response", e);
        }
    }
}
