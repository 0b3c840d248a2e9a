/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import dev.nightjar.clientcore.Backoff;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.CallTransport;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Login;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Router;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.clientcore.remote.MemberConnection;
import io.grpc.Status;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Routes the attempts of one request, which follow each other.
 *
 * <p>The Java client's router looks for a healthy member. An operator must also reach unhealthy ones and see their errors,
 * so this one sends no health checks, and leaves an endpoint only if it is unreachable or rejects the request as a learner.
 */
final class RequestRouter implements Router, CallTransport {
    private static final Status RESOLVING = Status.UNAVAILABLE.withDescription("the address is not yet known");
    private static final int MAX_READ_ATTEMPTS = 5;
    private static final long FIRST_READ_DELAY_MILLIS = 100;

    private final EndpointCursor endpoints;
    private final Login login;
    private final CallbackThreads threads;
    private final Request.Kind kind;
    private final boolean waitForReady;
    private final Backoff connectBackoff = new Backoff(200, 2000);
    private volatile CompletableFuture<MemberConnection> member = new CompletableFuture<>();
    private volatile @Nullable Call lastCall;
    private long roundStart;
    private int learnerRejections;
    private int failedReads;

    /** @param waitForReady whether to start again after every endpoint was unreachable */
    RequestRouter(
            EndpointCursor endpoints, Login login, CallbackThreads threads, Request.Kind kind, boolean waitForReady) {
        this.endpoints = endpoints;
        this.login = login;
        this.threads = threads;
        this.kind = kind;
        this.waitForReady = waitForReady;
        roundStart = endpoints.position();
    }

    @Override
    public CallTransport route() {
        lastCall = null;
        member = endpoints.current();
        return switch (member.state()) {
            case SUCCESS -> this;
            case FAILED -> throw RpcException.of(member.exceptionNow());
            case RUNNING, CANCELLED -> throw new RpcException(RESOLVING, false);
        };
    }

    @Override
    public Call start(Request request, Map<String, String> headers) {
        Call call = member.resultNow().start(request, headers);
        lastCall = call;
        return call;
    }

    @Override
    public Login login() {
        return login;
    }

    @Override
    public boolean isConnected() {
        CompletableFuture<MemberConnection> last = member;
        return last.state() == Future.State.SUCCESS && last.resultNow().isOpen();
    }

    @Override
    public boolean scheduleRetry(Status error, Runnable retry) {
        if (error.equals(Errors.CLIENT_CLOSED)) {
            return false;
        }
        if (error.equals(RESOLVING)) {
            var _ = member.whenComplete((_, _) -> retry.run());
            return true;
        }
        Call call = lastCall;
        if (call == null ? !isConnected() : !call.wasSent()) {
            endpoints.advance(member, false);
            if (endpoints.position() - roundStart < endpoints.size()) {
                return schedule(retry, 0);
            }
            roundStart = endpoints.position();
            return waitForReady
                    && schedule(
                            retry, connectBackoff.nextMillis(threads.scheduler().random()));
        }
        if (Errors.NOT_FOR_LEARNERS.equals(error.getDescription()) && ++learnerRejections < endpoints.size()) {
            endpoints.advance(member, true);
            return schedule(retry, 0);
        }
        return kind.isIdempotent()
                && error.getCode() == Status.Code.UNAVAILABLE
                && ++failedReads < MAX_READ_ATTEMPTS
                && schedule(retry, FIRST_READ_DELAY_MILLIS << (failedReads - 1));
    }

    private boolean schedule(Runnable retry, long delayMillis) {
        threads.schedule(retry, TimeUnit.MILLISECONDS.toNanos(delayMillis));
        return true;
    }
}
