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
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The auth token for one member. Concurrent requests share one call of Authenticate. Thread-safe. */
public final class Login {
    /**
     * The server has to hash even a wrong password, so after this many refusals the client tries only once per
     * interval.
     */
    private static final int MAX_IMMEDIATE_REFUSALS = 3;

    private static final long REFUSAL_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Credentials credentials;

    /** Null if a login is needed; empty if authentication is disabled or there are no credentials. */
    @GuardedBy("this")
    private @Nullable CompletableFuture<String> token;

    @GuardedBy("this")
    private long attemptNanos;

    /** The number of consecutive attempts at which the server has refused the password. */
    private final AtomicInteger refusals = new AtomicInteger();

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
        return refusals.get() > 0;
    }

    /**
     * Returns the token, and logs in if there is none. After repeated refusals of the password, this may return the
     * failure of a recent attempt instead of trying again.
     */
    public synchronized CompletableFuture<String> token(
            long nowNanos, Function<AuthenticateRequest, CompletableFuture<Rpc.Response>> authenticate) {
        boolean mayRetry = refusals.get() < MAX_IMMEDIATE_REFUSALS || nowNanos - attemptNanos >= REFUSAL_INTERVAL_NANOS;
        if (token == null || (token.isCompletedExceptionally() && mayRetry)) {
            attemptNanos = nowNanos;
            var password = (Credentials.Password) credentials;
            var request =
                    AuthenticateRequest.newBuilder().setName(password.user()).setPassword(password.password());
            token = authenticate.apply(request.build()).handle(this::tokenOf);
        }
        return token;
    }

    private String tokenOf(Rpc.@Nullable Response response, @Nullable Throwable failure) {
        int before = refusals.getAndSet(0);
        if (response != null) {
            return Rpc.parse(AuthenticateResponse.parser(), response.message()).getToken();
        }
        RpcException error = RpcException.of(Objects.requireNonNull(failure));
        if (Errors.AUTH_NOT_ENABLED.equals(error.status().getDescription())) {
            return "";
        }
        refusals.set(Errors.isTransient(error.status()) ? 0 : Math.min(before + 1, MAX_IMMEDIATE_REFUSALS));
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
