/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.protobuf.ByteString;
import dev.nightjar.state.ApiError;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.Status;
import io.netty.handler.codec.http2.Http2Headers;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Checks the method and metadata of every call before its handler starts, like etcd's unary and stream interceptors.
 * Thread-safe.
 *
 * <p>It also tracks the streams that require a leader. If this member has no leader for several election timeouts,
 * for example in a partition, it closes them so that their clients move to another member.
 */
public final class CallInterceptor {

    private static final String CLIENT_API_VERSION = "client-api-version";
    private static final String HAS_LEADER = "hasleader";
    private static final String UNKNOWN_VERSION = "unknown";

    /** The methods that a learner serves. Range and ListKeys themselves reject linearizable requests there. */
    private static final Set<String> LEARNER_METHODS = Set.of(
            "etcdserverpb.KV/Range",
            "etcdserverpb.Maintenance/Status",
            "etcdserverpb.Maintenance/Snapshot",
            "nightjar.v1.Admin/ListWatchers",
            "nightjar.v1.Admin/DescribeCluster",
            "nightjar.v1.Admin/DescribeHealth",
            "nightjar.v1.Admin/DescribeStandby",
            "nightjar.v1.Admin/DescribeUsage",
            "nightjar.v1.Admin/DescribeVersion",
            "nightjar.v1.Keys/ListKeys");

    /**
     * The methods that return keys, which a corrupt member rejects. Range, Txn and ListKeys decide after their read
     * barrier, so that they observe a disarmed alarm at once.
     */
    private static final Set<String> READ_METHODS = Set.of(
            "etcdserverpb.KV/RangeStream",
            "etcdserverpb.Watch/Watch",
            "etcdserverpb.Maintenance/Snapshot",
            "v3electionpb.Election/Leader",
            "v3electionpb.Election/Observe",
            "nightjar.v1.History/Log",
            "nightjar.v1.Subscription/Subscribe");

    /** An election may take one or two timeouts, and waiting for it is cheaper for a client than reconnecting. */
    private static final int MAX_NO_LEADER_CHECKS = 3;

    /** Counts calls by type and client version. */
    public interface Counter {
        void recordRequest(boolean stream, String clientApiVersion);
    }

    private final BooleanSupplier learner;
    private final BooleanSupplier corrupt;
    private final Predicate<String> hasLeader;
    private final Counter counter;
    private final Set<LeaderBoundStream> streams = ConcurrentHashMap.newKeySet();

    /** Consecutive checks that found no leader, for each method that has had a leader-bound stream. */
    private final Map<String, Integer> noLeaderChecks = new ConcurrentHashMap<>();

    /**
     * @param corrupt whether a {@code CORRUPT} alarm names this member
     * @param hasLeader whether this member has a leader for the purposes of the method with the given full name
     */
    public CallInterceptor(
            BooleanSupplier learner, BooleanSupplier corrupt, Predicate<String> hasLeader, Counter counter) {
        this.learner = learner;
        this.corrupt = corrupt;
        this.hasLeader = hasLeader;
        this.counter = counter;
    }

    /** Returns a handler that starts {@code next} only for calls that pass the checks. */
    RawHandler intercept(String method, boolean stream, RawHandler next) {
        return (call, headers) -> {
            ApiError error = check(method, headers, stream);
            if (error != null) {
                call.finish(Statuses.status(error));
                return RawCall.Listener.NOOP;
            }
            return stream && requiresLeader(headers)
                    ? startLeaderBound(method, call, headers, next)
                    : next.start(call, headers);
        };
    }

    /** Returns null if the call may start. */
    @Nullable
    ApiError check(String method, Http2Headers headers, boolean stream) {
        if (learner.getAsBoolean() && !LEARNER_METHODS.contains(method)) {
            return ApiError.NOT_FOR_LEARNERS;
        }
        CharSequence version = headers.get(CLIENT_API_VERSION);
        if (version != null && !isUtf8(version)) {
            return ApiError.INVALID_CLIENT_VERSION;
        }
        counter.recordRequest(stream, version == null ? UNKNOWN_VERSION : version.toString());
        if (corrupt.getAsBoolean() && READ_METHODS.contains(method)) {
            return ApiError.CORRUPT;
        }
        return requiresLeader(headers) && !hasLeader.test(method) ? ApiError.NO_LEADER : null;
    }

    private static boolean requiresLeader(Http2Headers headers) {
        CharSequence value = headers.get(HAS_LEADER);
        return value != null && CharSequence.compare(value, "true") == 0;
    }

    /** Each character of a header value holds one byte. */
    private static boolean isUtf8(CharSequence value) {
        boolean ascii = true;
        for (int i = 0; i < value.length(); i++) {
            ascii &= value.charAt(i) < 0x80;
        }
        return ascii
                || ByteString.copyFrom(value.toString(), StandardCharsets.ISO_8859_1)
                        .isValidUtf8();
    }

    RawCall.Listener startLeaderBound(String method, RawCall call, Http2Headers headers, RawHandler next) {
        noLeaderChecks.putIfAbsent(method, 0);
        LeaderBoundStream stream = new LeaderBoundStream(method, call);
        RawCall.Listener listener = next.start(stream, headers);
        if (!stream.closed) {
            stream.listener = listener;
            streams.add(stream);
        }
        return stream.wrapListener(listener);
    }

    /** Closes leader-bound streams if the leader stays lost. Call once per election timeout, from one thread. */
    public void monitorLeader() {
        noLeaderChecks.replaceAll((method, checks) -> hasLeader.test(method) ? 0 : checks + 1);
        noLeaderChecks.forEach((method, checks) -> {
            if (checks >= MAX_NO_LEADER_CHECKS) {
                streams.stream()
                        .filter(stream -> stream.method.equals(method))
                        .forEach(stream -> stream.eventLoop().execute(stream::onLeaderLost));
            }
        });
    }

    /** Confined to the call's event loop. */
    private final class LeaderBoundStream extends ForwardingCall {
        private final String method;
        private RawCall.Listener listener = RawCall.Listener.NOOP;
        private boolean closed;

        LeaderBoundStream(String method, RawCall call) {
            super(call);
            this.method = method;
        }

        /** The handler sees this as a cancellation. */
        void onLeaderLost() {
            if (!closed) {
                Status reason = Statuses.status(ApiError.NO_LEADER);
                listener.onCancel(reason);
                finish(reason);
            }
        }

        @Override
        protected void onClose(Status status) {
            closed = true;
            streams.remove(this);
        }
    }
}
