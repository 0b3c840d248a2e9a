/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.rpc;

import com.google.protobuf.MessageLite;
import io.grpc.MethodDescriptor;
import java.util.Map;

/**
 * A serialized request, and how to send it.
 *
 * @param method the full name, such as {@code etcdserverpb.KV/Put}
 * @param requireLeader whether a member without a leader rejects the request, or ends its stream
 * @param maxResponseBytes a remote call fails instead of receiving a larger message
 */
public record Request(String method, byte[] message, Kind kind, boolean requireLeader, int maxResponseBytes) {
    /** Determines which failures are retried. */
    public enum Kind {
        /** One response; repeating the request is harmless. */
        IDEMPOTENT,
        /** One response; the request must be applied at most once. */
        WRITE,
        /** Any number of responses. */
        STREAM,
        /** A stream that accepts further requests and drops none, so the caller must limit them. */
        BIDI_STREAM,
        /** A stream whose first response may be a rejection, and which accepts further requests. */
        WATCH;

        public boolean isUnary() {
            return this == IDEMPOTENT || this == WRITE;
        }
    }

    public static Request of(MethodDescriptor<?, ?> method, MessageLite message, Kind kind, boolean requireLeader) {
        return new Request(method.getFullMethodName(), message.toByteArray(), kind, requireLeader, Integer.MAX_VALUE);
    }

    public Request withMaxResponseBytes(int bytes) {
        return new Request(method, message, kind, requireLeader, bytes);
    }

    /** Returns the headers of a call. The token is empty if there is none. */
    Map<String, String> headers(String token) {
        if (token.isEmpty()) {
            return requireLeader ? Map.of("hasleader", "true") : Map.of();
        }
        return requireLeader ? Map.of("hasleader", "true", "token", token) : Map.of("token", token);
    }
}
