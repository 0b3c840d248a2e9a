/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateResponse;
import io.grpc.Status;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The auth token for one member. Concurrent requests share one call of Authenticate. Thread-safe. */
public final class Login {
    private final Credentials credentials;

    /** Null if a login is needed; empty if authentication is disabled or there are no credentials. */
    @GuardedBy("this")
    private @Nullable CompletableFuture<String> token;

    private volatile boolean refused;

    public Login(Credentials credentials) {
        this.credentials = credentials;
        token = credentials instanceof Credentials.Token fixed
                ? CompletableFuture.completedFuture(fixed.value())
                : null;
    }

    boolean hasPassword() {
        return credentials instanceof Credentials.Password;
    }

    /** Returns whether the server has refused the password at the last attempt. */
    public boolean isRefused() {
        return refused;
    }

    /** Returns the token, and logs in if there is none. */
    public synchronized CompletableFuture<String> token(
            Function<AuthenticateRequest, CompletableFuture<Rpc.Response>> authenticate) {
        if (token == null || token.isCompletedExceptionally()) {
            var password = (Credentials.Password) credentials;
            var request =
                    AuthenticateRequest.newBuilder().setName(password.user()).setPassword(password.password());
            token = authenticate.apply(request.build()).handle(this::tokenOf);
        }
        return token;
    }

    private String tokenOf(Rpc.@Nullable Response response, @Nullable Throwable failure) {
        refused = false;
        if (response != null) {
            return Rpc.parse(AuthenticateResponse.parser(), response.message()).getToken();
        }
        RpcException error = RpcException.of(Objects.requireNonNull(failure));
        if (Errors.AUTH_NOT_ENABLED.equals(error.status().getDescription())) {
            return "";
        }
        refused = !Errors.isTransient(error.status());
        throw error;
    }

    /** Drops a token if it is why a call failed. Returns whether another login may help. */
    public synchronized boolean invalidate(String used, Status status) {
        if (!hasPassword() || !Errors.needsLogin(status, used)) {
            return false;
        }
        if (token != null && token.isDone() && !token.isCompletedExceptionally() && used.equals(token.join())) {
            token = null;
        }
        return true;
    }
}
