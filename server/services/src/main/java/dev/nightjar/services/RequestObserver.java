/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.proto.v1.Reset;
import dev.nightjar.state.ApiError;
import org.jspecify.annotations.Nullable;

/**
 * Receives the latency and outcome of requests, for metrics. Called on event loops and reader threads; must not block.
 */
public interface RequestObserver {

    /**
     * Called when a write has been applied or rejected.
     *
     * @param type the metric label
     * @param error null on success
     */
    void onWrite(String type, @Nullable ApiError error, long nanos);

    /** Called after a range request, with the encoded request. */
    void onRange(boolean success, long nanos, byte[] request);

    /** Called after a read-only transaction, with the encoded request. */
    void onReadOnlyTxn(boolean success, long nanos, byte[] request);

    void onLeaseGranted(long ttlSeconds);

    void onLeaseRenewed();

    /** Called after an attempt to promote a learner; {@code error} is null on success. */
    void onPromotion(@Nullable ApiError error);

    /** Called when a watch stream ends because a request is malformed or too large. */
    void onWatchRequestFailed();

    /** Called with 1 when a subscription has been authorized, and with -1 when it ends. */
    void onSubscriptionCountChanged(int delta);

    /** Called when a subscription begins a snapshot. */
    void onSubscriptionReset(Reset.Reason reason);
}
