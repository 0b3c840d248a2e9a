/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import dev.nightjar.base.GoDuration;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The limits and the log of all calls. A limit of 0 means none. Thread-safe.
 *
 * @param log receives a line when an attempt starts and when it ends, without messages, which may hold secrets
 */
public record CallSettings(
        int maxRequestBytes, int maxResponseBytes, @Nullable Consumer<String> log) implements ClientInterceptor {

    public static final CallSettings DEFAULT = new CallSettings(0, 0, null);

    /** Returns etcdctl's error for a request of this size, or null. */
    @Nullable
    Status checkRequest(int bytes) {
        return maxRequestBytes == 0 || bytes <= maxRequestBytes
                ? null
                : Status.RESOURCE_EXHAUSTED.withDescription(
                        "trying to send message larger than max (" + bytes + " vs. " + maxRequestBytes + ")");
    }

    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
        Integer limit = options.getMaxInboundMessageSize();
        boolean stricter = maxResponseBytes > 0 && (limit == null || maxResponseBytes < limit);
        ClientCall<Q, R> call =
                next.newCall(method, stricter ? options.withMaxInboundMessageSize(maxResponseBytes) : options);
        return log == null ? call : logged(call, "debug: " + next.authority() + " " + method.getFullMethodName(), log);
    }

    private static <Q, R> ClientCall<Q, R> logged(ClientCall<Q, R> call, String name, Consumer<String> log) {
        return new SimpleForwardingClientCall<>(call) {
            @Override
            public void start(Listener<R> responses, Metadata headers) {
                long startNanos = System.nanoTime();
                log.accept(name);
                super.start(
                        new SimpleForwardingClientCallListener<>(responses) {
                            @Override
                            public void onClose(Status status, Metadata trailers) {
                                log.accept(name + " ended after " + GoDuration.format(System.nanoTime() - startNanos)
                                        + ": " + describe(status));
                                super.onClose(status, trailers);
                            }
                        },
                        headers);
            }
        };
    }

    private static String describe(Status status) {
        return status.getCode()
                + (status.getDescription() == null ? "" : " " + status.getDescription())
                + (status.getCause() == null ? "" : " (" + status.getCause() + ")");
    }
}
