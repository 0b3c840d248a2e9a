/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.CompactedException;
import dev.nightjar.NightjarException;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests, and sees each through to its first response or its deadline. Immutable and thread-safe.
 *
 * <p>A request is repeated after a login if its token was stale. If the router fails over, it is also repeated after a
 * transient error, unless it is a write that may have been applied.
 *
 * @param timeout for each request, including its logins and retries
 * @param observers for the store to call; this class does not know which operation a request belongs to
 */
public record Rpc(Router router, CallbackThreads threads, Duration timeout, Observers observers) {
    /** A token can become stale again between the login and the request, if users or roles change. */
    private static final int MAX_IMMEDIATE_LOGINS = 3;

    /** A login is shared, so it must not end with the short timeout of one caller. */
    private static final Duration LOGIN_TIMEOUT = Duration.ofSeconds(30);

    /** The first response, and the call from which a stream's further ones can be read. */
    public record Response(byte[] message, Call call) {}

    public Rpc {
        if (timeout.isNegative() || timeout.isZero()) {
            throw new IllegalArgumentException("the timeout is not positive: " + timeout);
        }
    }

    public Rpc(Router router, CallbackThreads threads, Duration timeout) {
        this(router, threads, timeout, Observers.NONE);
    }

    public Scheduler scheduler() {
        return threads.scheduler();
    }

    /**
     * Sends a request without blocking. The future fails with {@link RpcException}, and may complete on an event loop.
     * Cancelling it cancels the call.
     */
    public CompletableFuture<Response> start(Request request) {
        Operation operation = new Operation(request);
        operation.route();
        return operation.withDeadline(timeout);
    }

    /**
     * Sends a request and waits for its first response.
     *
     * @throws RpcException if it fails; {@link #convert} gives the exception of the public API
     */
    public Response await(Request request) {
        if (Thread.currentThread().isInterrupted()) {
            throw new RpcException(Status.CANCELLED.withDescription("interrupted before sending the request"), false);
        }
        Operation operation = new Operation(request);
        operation.route();
        try {
            return operation.await();
        } catch (TimeoutException e) {
            operation.expire();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            operation.fail(Status.CANCELLED
                    .withDescription("interrupted while waiting for the response")
                    .withCause(e));
        } catch (ExecutionException e) {
            throw RpcException.of(e);
        }
        return join(operation.result); // the response may have arrived meanwhile
    }

    /** Like {@link #await}, with the exceptions of the public API. */
    public Response call(Request request) {
        try {
            return await(request);
        } catch (RpcException e) {
            throw convert(e);
        }
    }

    /** Calls any method as if it were a write, and returns its first response. */
    public <Q extends Message, R extends Message> R call(MethodDescriptor<Q, R> method, Q request) {
        byte[] response =
                call(Request.of(method, request, Request.Kind.WRITE, false)).message();
        return method.parseResponse(new ByteArrayInputStream(response));
    }

    /** Returns the token for a member, which is empty if none is needed. Logs in if necessary. */
    public CompletableFuture<String> token(CallTransport member, boolean requireLeader) {
        return member.login().token(scheduler().nanoTime(), message -> {
            Operation login = new Operation(
                    Request.of(AuthGrpc.getAuthenticateMethod(), message, Request.Kind.IDEMPOTENT, requireLeader));
            login.send(member, "", login::fail);
            return login.withDeadline(LOGIN_TIMEOUT);
        });
    }

    /** Returns the exception of the public API for a failed request. */
    public NightjarException convert(RpcException failure) {
        String text = Errors.text(failure.status());
        if (Errors.isResponseTooLarge(failure.status())) {
            return Errors.responseTooLarge(failure.status(), failure.isOutcomeUnknown());
        }
        if (failure.isOutcomeUnknown()) {
            return new OutcomeUnknownException(text, failure.getCause());
        }
        return text.equals(Errors.COMPACTED)
                ? new CompactedException(text, router.compactedRevision())
                : Errors.of(failure.status());
    }

    /** Waits for a future that has a deadline, and throws its failure as an {@link RpcException}. */
    public static <T> T join(CompletableFuture<T> future) {
        try {
            return future.join();
        } catch (CompletionException e) {
            throw RpcException.of(e);
        }
    }

    public static <R extends Message> R parse(Parser<R> parser, byte[] message) {
        try {
            return parser.parseFrom(message);
        } catch (InvalidProtocolBufferException e) {
            throw new NightjarException("the server sent a malformed response", e);
        }
    }

    /** The attempts of one request. They follow each other; only {@link #fail} can happen at any time. */
    private final class Operation {
        private final Request request;
        private final Router attempts;
        private final CompletableFuture<Response> result = new CompletableFuture<>();
        private final Backoff backoff = new Backoff(10, 400);
        private int logins;
        private volatile boolean hasPassword;
        private volatile @Nullable Status lastError;

        @GuardedBy("this")
        private @Nullable Call inFlight;

        /** Set from sending a write until it is known not to have been applied. */
        @GuardedBy("this")
        private boolean mayBeApplied;

        @GuardedBy("this")
        private boolean failed;

        Operation(Request request) {
            this.request = request;
            attempts = router.forRequest(request);
        }

        CompletableFuture<Response> withDeadline(Duration delay) {
            Future<?> timer = threads.schedule(this::expire, TimeUnit.NANOSECONDS.convert(delay));
            var unused = result.whenComplete((response, error) -> {
                timer.cancel(false);
                if (result.isCancelled()) {
                    fail(Status.CANCELLED);
                }
            });
            return result;
        }

        Response await() throws InterruptedException, ExecutionException, TimeoutException {
            for (long arrived = 0; ; ) {
                try {
                    return scheduler().get(result, TimeUnit.NANOSECONDS.convert(timeout));
                } catch (TimeoutException e) {
                    long before = arrived;
                    arrived = arrivingBytes();
                    if (request.kind() != Request.Kind.PAGE || arrived <= before) {
                        throw e;
                    }
                }
            }
        }

        private synchronized long arrivingBytes() {
            return inFlight == null ? 0 : inFlight.arrivingBytes();
        }

        void route() {
            if (threads.isClosed()) {
                fail(threads.closedStatus());
            } else if (!result.isDone()) {
                try {
                    authenticate(attempts.route());
                } catch (RpcException e) {
                    retry(e.status());
                }
            }
        }

        private void authenticate(CallTransport member) {
            hasPassword = member.login().hasPassword();
            var unused = token(member, request.requireLeader())
                    .thenAccept(token -> send(member, token, status -> onError(member, token, status)))
                    .whenComplete((sent, error) -> {
                        if (error != null) {
                            retry(RpcException.of(error).status());
                        }
                    });
        }

        void send(CallTransport member, String token, Consumer<Status> onError) {
            Call call;
            synchronized (this) {
                if (failed) {
                    return;
                }
                mayBeApplied = request.kind() == Request.Kind.WRITE;
                call = member.start(request, request.headers(token));
                inFlight = call;
            }
            call.onChange(() -> receive(call, onError));
            receive(call, onError);
        }

        private void receive(Call call, Consumer<Status> onError) {
            Status status;
            byte[] message;
            synchronized (this) {
                if (!call.equals(inFlight)) {
                    return;
                }
                status = call.status();
                message = call.poll();
                if (message == null) {
                    if (status == null) {
                        return;
                    }
                    mayBeApplied &= call.wasSent() && !Errors.isRefusal(status);
                }
                inFlight = null;
            }
            Status error = message == null ? status : rejection(message, call);
            if (error != null) {
                call.cancel();
                onError.accept(error);
            } else if (!result.complete(new Response(Objects.requireNonNull(message), call))) {
                call.cancel();
            }
        }

        private @Nullable Status rejection(byte[] first, Call call) {
            WatchResponse created = request.kind().isWatch() ? parse(WatchResponse.parser(), first) : null;
            if (created == null || !created.getCanceled()) {
                return null;
            }
            Status error = Errors.ofCancelReason(created.getCancelReason());
            // Before 3.5.6, etcd gives this reason for an expired token too.
            boolean ambiguous = !call.reportsProgress() && Errors.PERMISSION_DENIED.equals(error.getDescription());
            return ambiguous && logins == 0 && hasPassword
                    ? Status.UNAUTHENTICATED.withDescription(Errors.INVALID_TOKEN)
                    : error;
        }

        private void onError(CallTransport member, String token, Status status) {
            if (mayBeApplied() || !member.login().invalidate(token, status)) {
                retry(status);
            } else if (logins++ < MAX_IMMEDIATE_LOGINS) {
                authenticate(member);
            } else {
                retryIf(true, status);
            }
        }

        private synchronized boolean mayBeApplied() {
            return mayBeApplied;
        }

        private void retry(Status status) {
            retryIf(Errors.isTransient(status) && !mayBeApplied(), status);
        }

        private void retryIf(boolean retryable, Status status) {
            if (retryable && router.failsOver()) {
                lastError = status;
                long delayMillis = backoff.nextMillis(scheduler().random());
                threads.schedule(this::route, TimeUnit.MILLISECONDS.toNanos(delayMillis));
            } else if (!retryable || !attempts.scheduleRetry(status, this::route)) {
                fail(status);
            }
        }

        void expire() {
            Status last = lastError;
            fail(
                    last == null
                            ? Status.DEADLINE_EXCEEDED.withDescription(Errors.TIMEOUT)
                            : Status.DEADLINE_EXCEEDED
                                    .withDescription(Errors.TIMEOUT + "; last error: " + Errors.text(last))
                                    .withCause(last.asException()));
        }

        void fail(Status status) {
            Call call;
            boolean outcomeUnknown;
            synchronized (this) {
                failed = true;
                call = inFlight;
                inFlight = null;
                outcomeUnknown = mayBeApplied;
            }
            if (call != null) {
                call.cancel();
            }
            result.completeExceptionally(new RpcException(status, outcomeUnknown));
        }
    }
}
