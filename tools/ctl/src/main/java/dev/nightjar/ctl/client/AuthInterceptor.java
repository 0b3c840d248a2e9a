/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import dev.nightjar.api.etcdserverpb.AuthGrpc.AuthBlockingStub;
import dev.nightjar.api.etcdserverpb.AuthenticateRequest;
import dev.nightjar.ctl.client.ConnectionOptions.Credentials;
import dev.nightjar.ctl.client.ConnectionOptions.Password;
import dev.nightjar.ctl.client.ConnectionOptions.Token;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Attaches the auth token to each call and reauthenticates when the server rejects it. Thread-safe.
 *
 * <p>A unary call is then retried once, which is safe because the token is checked before the request has any effect.
 * Streaming callers must open a new stream.
 */
final class AuthInterceptor implements ClientInterceptor {

    private static final Metadata.Key<String> TOKEN = Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);
    private static final String NOT_ENABLED = "etcdserver: authentication is not enabled";

    private final Credentials credentials;
    private final Supplier<AuthBlockingStub> authStub;
    private String token; // guarded by this, which is held during authentication; empty if there is no token

    /**
     * Creates an interceptor without authenticating.
     *
     * @param authStub supplies the stub for Authenticate, which may itself use this interceptor
     */
    AuthInterceptor(Credentials credentials, Supplier<AuthBlockingStub> authStub) {
        this.credentials = credentials;
        this.authStub = authStub;
        this.token = credentials instanceof Token(String value) ? value : "";
    }

    /**
     * Obtains a token if the credentials are a password and authentication is enabled.
     *
     * @throws StatusRuntimeException if authentication fails
     */
    synchronized void authenticate() {
        if (!(credentials instanceof Password(String user, String password))) {
            return;
        }
        AuthenticateRequest request = AuthenticateRequest.newBuilder()
                .setName(user)
                .setPassword(password)
                .build();
        try {
            token = authStub.get().authenticate(request).getToken();
        } catch (StatusRuntimeException e) {
            if (!NOT_ENABLED.equals(e.getStatus().getDescription())) {
                throw e;
            }
            token = "";
        }
    }

    /**
     * Reauthenticates after a token error, unless another thread has already replaced the token.
     *
     * @param error the server's error message
     * @param usedToken the token sent with the failed call
     * @return whether the call should be retried
     */
    synchronized boolean tryReauthenticate(@Nullable String error, String usedToken) {
        if (!RpcErrors.isTokenError(error) || !(credentials instanceof Password)) {
            return false;
        }
        if (token.equals(usedToken)) {
            authenticate();
        }
        return true;
    }

    synchronized String token() {
        return token;
    }

    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
        boolean isAuthenticate = "Authenticate".equals(method.getBareMethodName());
        return new AuthenticatedCall<>(
                () -> next.newCall(method, options), method.getType() == MethodType.UNARY && !isAuthenticate);
    }

    /** A call that carries the token and, if unary, is retried once after reauthentication. Not thread-safe. */
    private final class AuthenticatedCall<Q, A> extends ForwardingClientCall<Q, A> {

        private final Supplier<ClientCall<Q, A>> callFactory;
        private final boolean retryable;
        private ClientCall<Q, A> call;
        private @Nullable Q request;

        AuthenticatedCall(Supplier<ClientCall<Q, A>> callFactory, boolean retryable) {
            this.callFactory = callFactory;
            this.retryable = retryable;
            this.call = callFactory.get();
        }

        @Override
        protected ClientCall<Q, A> delegate() {
            return call;
        }

        @Override
        public void start(Listener<A> listener, Metadata headers) {
            String usedToken = token();
            if (!retryable) {
                super.start(listener, withToken(headers, usedToken));
                return;
            }
            Listener<A> retryingListener = new SimpleForwardingClientCallListener<>(listener) {
                @Override
                public void onClose(Status status, Metadata trailers) {
                    try {
                        if (tryReauthenticate(status.getDescription(), usedToken)) {
                            retry(listener, headers);
                            return;
                        }
                    } catch (StatusRuntimeException e) {
                        super.onClose(e.getStatus(), trailers);
                        return;
                    }
                    super.onClose(status, trailers);
                }
            };
            super.start(retryingListener, withToken(headers, usedToken));
        }

        @Override
        public void sendMessage(Q message) {
            request = message;
            super.sendMessage(message);
        }

        private void retry(Listener<A> listener, Metadata headers) {
            call = callFactory.get();
            call.start(listener, withToken(headers, token()));
            call.request(2); // as in gRPC's unary stubs: the response, plus one to detect a protocol violation
            if (request != null) {
                call.sendMessage(request);
            }
            call.halfClose();
        }

        /** Returns a copy with the token added, because gRPC forbids reusing headers passed to a call. */
        private static Metadata withToken(Metadata headers, String token) {
            Metadata withToken = new Metadata();
            withToken.merge(headers);
            if (!token.isEmpty()) {
                withToken.put(TOKEN, token);
            }
            return withToken;
        }
    }
}
