/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import com.google.protobuf.MessageLite;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * A serialized request, and how to send it.
 *
 * @param method the full name, such as {@code etcdserverpb.KV/Put}
 * @param requireLeader whether a member without a leader rejects the request, or ends its stream
 * @param maxResponseBytes a remote call fails instead of receiving a larger message
 * @param maxSilenceNanos the longest pause between the responses of a healthy stream
 * @param deadlineNanos the time after which both ends abandon a remote call; {@link Long#MAX_VALUE} for none
 * @param traceContext further headers
 */
public record Request(
        String method,
        byte[] message,
        Kind kind,
        boolean requireLeader,
        int maxResponseBytes,
        long maxSilenceNanos,
        long deadlineNanos,
        Map<String, String> traceContext) {
    /** Determines which failures are retried. */
    public enum Kind {
        /** One response; repeating the request is harmless. */
        IDEMPOTENT,
        /** Like {@link #IDEMPOTENT}, but a caller that waits does not time out while the response is arriving. */
        PAGE,
        /** Like {@link #IDEMPOTENT}, on a stream. It is half-closed after the response, or grpc-proxy would send none. */
        KEEP_ALIVE,
        /** One response; the request must be applied at most once. */
        WRITE,
        /** Any number of responses. */
        STREAM,
        /** A stream that accepts further requests and drops none, so the caller must limit them. */
        BIDI_STREAM,
        /** One watcher on a stream of its own. The first response may be a rejection. */
        WATCH,
        /** Like {@link #WATCH}, but it may share its stream. It then ends with {@link Errors#WATCHER_BEHIND} instead of blocking. */
        SHARED_WATCH;

        public boolean isUnary() {
            return isIdempotent() || this == WRITE;
        }

        public boolean isIdempotent() {
            return this == IDEMPOTENT || this == PAGE || this == KEEP_ALIVE;
        }

        public boolean isWatch() {
            return this == WATCH || this == SHARED_WATCH;
        }
    }

    public static Request of(MethodDescriptor<?, ?> method, MessageLite message, Kind kind, boolean requireLeader) {
        return new Request(
                method.getFullMethodName(),
                message.toByteArray(),
                kind,
                requireLeader,
                Integer.MAX_VALUE,
                Long.MAX_VALUE,
                Long.MAX_VALUE,
                Map.of());
    }

    public Request withMaxResponseBytes(int bytes) {
        return new Request(method, message, kind, requireLeader, bytes, maxSilenceNanos, deadlineNanos, traceContext);
    }

    public Request withMaxSilence(Duration silence) {
        return new Request(
                method, message, kind, requireLeader, maxResponseBytes, silence.toNanos(), deadlineNanos, traceContext);
    }

    public Request withDeadline(Duration timeout) {
        return new Request(
                method,
                message,
                kind,
                requireLeader,
                maxResponseBytes,
                maxSilenceNanos,
                timeout.toNanos(),
                traceContext);
    }

    public Request withTraceContext(Map<String, String> headers) {
        return headers.isEmpty()
                ? this
                : new Request(
                        method,
                        message,
                        kind,
                        requireLeader,
                        maxResponseBytes,
                        maxSilenceNanos,
                        deadlineNanos,
                        headers);
    }

    /** Returns the headers of a call. The token is empty if there is none. */
    Map<String, String> headers(String token) {
        if (traceContext.isEmpty()) {
            return etcdHeaders(token);
        }
        Map<String, String> headers = new HashMap<>(traceContext);
        headers.putAll(etcdHeaders(token));
        return headers;
    }

    private Map<String, String> etcdHeaders(String token) {
        if (token.isEmpty()) {
            return requireLeader ? Map.of("hasleader", "true") : Map.of();
        }
        return requireLeader ? Map.of("hasleader", "true", "token", token) : Map.of("token", token);
    }
}
