/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import com.google.common.util.concurrent.MoreExecutors;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.CallTransport;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Login;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Router;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Lets gRPC stubs send their calls through {@link Rpc}, which logs in and retries. Thread-safe. */
final class RpcChannel extends Channel {

    /** Makes a member without a leader reject the call. */
    static final CallOptions.Key<Boolean> REQUIRE_LEADER = CallOptions.Key.createWithDefault("hasleader", false);

    private static final Set<String> IDEMPOTENT_METHODS = Set.of(
            "Range",
            "MemberList",
            "LeaseLeases",
            "LeaseTimeToLive",
            "Status",
            "FindRevision",
            "Log",
            "DescribeStandby");

    /**
     * The keys and values of a larger response refer to its bytes, because copying takes time and the heap may not hold
     * them twice. Smaller ones are copied, so that a key does not retain its response.
     */
    private static final int MAX_COPIED_BYTES = 16 << 20;

    private final EndpointCursor endpoints;
    private final Login login;
    private final CallbackThreads threads;
    private final CallSettings settings;
    private final Set<StubCall<?, ?>> calls = ConcurrentHashMap.newKeySet();
    private volatile boolean closed;

    RpcChannel(EndpointCursor endpoints, Login login, CallbackThreads threads, CallSettings settings) {
        this.settings = settings;
        this.endpoints = endpoints;
        this.login = login;
        this.threads = threads;
    }

    @Override
    public <Q, R> ClientCall<Q, R> newCall(MethodDescriptor<Q, R> method, CallOptions options) {
        return new StubCall<>(method, options);
    }

    @Override
    public String authority() {
        return "cluster"; // each connection sends that of its endpoint
    }

    /** Returns a router for requests that need no stub. They wait for a connection. */
    Router router() {
        return new Router() {
            @Override
            public Router forRequest(Request request) {
                Status tooLarge = settings.checkRequest(request.message().length);
                return tooLarge == null
                        ? new RequestRouter(endpoints, login, threads, request.kind(), true)
                        : () -> {
                            throw new RpcException(tooLarge, false);
                        };
            }

            @Override
            public CallTransport route() {
                throw new IllegalStateException("each request has its own router");
            }
        };
    }

    /** Returns the token, and logs in if there is none. Fails like a blocking stub. */
    String token(CallOptions options) {
        try {
            return login.token(
                            System.nanoTime(),
                            message -> send(
                                    AuthGrpc.getAuthenticateMethod(), message, options, new Login(Credentials.NONE)))
                    .get();
        } catch (ExecutionException e) {
            throw RpcException.of(e).status().asRuntimeException();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw Status.CANCELLED
                    .withDescription("Thread interrupted")
                    .withCause(e)
                    .asRuntimeException();
        }
    }

    /** Sends the request of a call. Fails if the first response misses the deadline. */
    private CompletableFuture<Rpc.Response> send(
            MethodDescriptor<?, ?> method, Message message, CallOptions options, Login user) {
        Deadline deadline = options.getDeadline();
        long timeoutNanos = deadline == null ? Long.MAX_VALUE : deadline.timeRemaining(TimeUnit.NANOSECONDS);
        if (closed || timeoutNanos <= 0) {
            return CompletableFuture.failedFuture(
                    new RpcException(closed ? Errors.CLIENT_CLOSED : Status.DEADLINE_EXCEEDED, false));
        }
        Status tooLarge = settings.checkRequest(message.getSerializedSize());
        if (tooLarge != null) {
            return CompletableFuture.failedFuture(new RpcException(tooLarge, false));
        }
        Request request = Request.of(method, message, kind(method), options.getOption(REQUIRE_LEADER))
                .withMaxResponseBytes(
                        Objects.requireNonNullElse(options.getMaxInboundMessageSize(), Integer.MAX_VALUE));
        var router = new RequestRouter(endpoints, user, threads, request.kind(), options.isWaitForReady());
        var attempts = new Rpc(router, threads, Duration.ofNanos(timeoutNanos)).start(request);
        var result = attempts.exceptionally(failure -> {
            RpcException error = RpcException.of(failure);
            throw error.status().getCode() == Status.Code.DEADLINE_EXCEEDED && !router.isConnected()
                    ? new RpcException(RpcErrors.CONNECT_TIMEOUT, error.isOutcomeUnknown())
                    : error;
        });
        var _ = result.whenComplete((_, _) -> {
            if (result.isCancelled() && !attempts.cancel(false)) {
                var _ = attempts.thenAccept(late -> late.call().cancel());
            }
        });
        return result;
    }

    private static Request.Kind kind(MethodDescriptor<?, ?> method) {
        return switch (method.getType()) {
            case UNARY ->
                "LeaseKeepAlive".equals(method.getBareMethodName())
                        ? Request.Kind.KEEP_ALIVE
                        : IDEMPOTENT_METHODS.contains(method.getBareMethodName())
                                ? Request.Kind.IDEMPOTENT
                                : Request.Kind.WRITE;
            case SERVER_STREAMING -> Request.Kind.STREAM;
            case BIDI_STREAMING, CLIENT_STREAMING, UNKNOWN ->
                throw new IllegalArgumentException("a call may have only one request: " + method.getFullMethodName());
        };
    }

    /** Fails all calls and closes the connection, without waiting. */
    void close() {
        closed = true;
        calls.forEach(call -> call.abort(Errors.CLIENT_CLOSED));
        endpoints.close();
    }

    private static <R> R parse(MethodDescriptor<?, R> method, byte[] message) throws InvalidProtocolBufferException {
        var marshaller = (MethodDescriptor.PrototypeMarshaller<R>) method.getResponseMarshaller();
        var prototype = (Message) Objects.requireNonNull(marshaller.getMessagePrototype());
        CodedInputStream input = UnsafeByteOperations.unsafeWrap(message).newCodedInput();
        input.enableAliasing(message.length > MAX_COPIED_BYTES);
        return marshaller.getMessageClass().cast(prototype.getParserForType().parseFrom(input));
    }

    private final class StubCall<Q, R> extends ClientCall<Q, R> {
        private final MethodDescriptor<Q, R> method;
        private final CallOptions options;
        private final Executor callbacks;
        private final CompletableFuture<Status> aborted = new CompletableFuture<>();

        // Confined to the callbacks. The listener is null after the end.
        private @Nullable Listener<R> listener;
        private @Nullable Call call;
        private byte @Nullable [] next;
        private long demand;
        private @Nullable Future<?> timer;

        StubCall(MethodDescriptor<Q, R> method, CallOptions options) {
            this.method = method;
            this.options = options;
            callbacks = MoreExecutors.newSequentialExecutor(Objects.requireNonNullElse(options.getExecutor(), threads));
        }

        @Override
        public void start(Listener<R> responses, Metadata headers) {
            listener = responses;
            calls.add(this);
        }

        @Override
        public void sendMessage(Q message) {
            var first = send(method, (Message) message, options, login);
            var _ = aborted.thenRun(() -> first.cancel(false));
            var _ = first.whenComplete((response, failure) -> {
                if (failure == null) {
                    var _ = aborted.thenRun(response.call()::cancel);
                    callbacks.execute(() -> onFirstResponse(response));
                } else {
                    abort(RpcException.of(failure).status());
                }
            });
        }

        private void onFirstResponse(Rpc.Response response) {
            next = response.message();
            call = response.call();
            if (method.getType() != MethodDescriptor.MethodType.UNARY) {
                response.call().onChange(() -> callbacks.execute(this::deliver));
                Deadline deadline = options.getDeadline();
                if (deadline != null) {
                    timer = threads.schedule(
                            () -> abort(Status.DEADLINE_EXCEEDED), deadline.timeRemaining(TimeUnit.NANOSECONDS));
                }
            }
            deliver();
        }

        @Override
        public void request(int messages) {
            callbacks.execute(() -> {
                demand += messages;
                deliver();
            });
        }

        private void deliver() {
            Call source = call;
            while (source != null && listener != null) {
                Status status = method.getType().serverSendsOneMessage() ? Status.OK : source.status();
                if (aborted.isDone()) {
                    return;
                }
                byte[] message = next == null ? source.poll() : next;
                next = demand == 0 ? message : null;
                if (message == null && status != null) {
                    end(status);
                    return;
                }
                if (message == null || demand == 0) {
                    return;
                }
                demand--;
                try {
                    listener.onMessage(parse(method, message));
                } catch (InvalidProtocolBufferException | RuntimeException | OutOfMemoryError e) {
                    cancel("Failed to read message.", e);
                }
            }
        }

        /** Does nothing: {@link Rpc} half-closes the call. */
        @Override
        public void halfClose() {}

        @Override
        public void cancel(@Nullable String message, @Nullable Throwable cause) {
            abort(Status.CANCELLED.withDescription(message).withCause(cause));
        }

        void abort(Status status) {
            calls.remove(this);
            if (aborted.complete(status)) {
                callbacks.execute(() -> end(status));
            }
        }

        private void end(Status status) {
            calls.remove(this);
            if (timer != null) {
                timer.cancel(false);
            }
            Listener<R> responses = listener;
            listener = null;
            if (responses != null) {
                responses.onClose(status, new Metadata());
            }
        }
    }
}
