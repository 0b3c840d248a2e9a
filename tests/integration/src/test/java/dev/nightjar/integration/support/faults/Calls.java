/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import io.grpc.StatusRuntimeException;
import java.util.concurrent.TimeUnit;

/** Error handling shared by the fault injection clients. */
public final class Calls {
    /** Deadline for calls whose client can continue without the response. */
    static final long DEADLINE_MILLIS = 3L * ClusterRound.ELECTION_TIMEOUT_MILLIS;

    private Calls() {}

    /** Fails unless an injected fault can explain the error. The outcome of the call is then unknown. */
    public static void requireTransient(StatusRuntimeException e) {
        boolean isTransient = switch (e.getStatus().getCode()) {
            case UNAVAILABLE, CANCELLED, DEADLINE_EXCEEDED, INTERNAL, UNKNOWN -> true;
            // NOSPACE and data corruption. Recovery fails on a CORRUPT alarm that no fault explains.
            case RESOURCE_EXHAUSTED, DATA_LOSS -> true;
            default -> String.valueOf(e.getMessage()).endsWith("rpc not supported for learner");
        };
        if (!isTransient) {
            throw new AssertionError("unexpected error", e);
        }
    }

    /** Waits for a connection, then returns whether the member can serve a linearizable read. */
    static boolean isAvailable(ApiClient api) {
        try {
            var _ = api.kv()
                    .withWaitForReady()
                    .withDeadlineAfter(DEADLINE_MILLIS, TimeUnit.MILLISECONDS)
                    .range(RangeRequest.newBuilder().setKey(ApiClient.ZERO).build());
            return true;
        } catch (StatusRuntimeException e) {
            return false;
        }
    }
}
