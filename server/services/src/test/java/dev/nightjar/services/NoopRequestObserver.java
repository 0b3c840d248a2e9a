/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.proto.v1.Reset;
import dev.nightjar.state.ApiError;
import org.jspecify.annotations.Nullable;

/** Ignores all events. */
public final class NoopRequestObserver implements RequestObserver {
    @Override
    public void onWrite(String type, @Nullable ApiError error, long nanos) {}

    @Override
    public void onRange(boolean success, long nanos, byte[] request) {}

    @Override
    public void onReadOnlyTxn(boolean success, long nanos, byte[] request) {}

    @Override
    public void onLeaseGranted(long ttlSeconds) {}

    @Override
    public void onLeaseRenewed() {}

    @Override
    public void onPromotion(@Nullable ApiError error) {}

    @Override
    public void onWatchRequestFailed() {}

    @Override
    public void onSubscriptionCountChanged(int delta) {}

    @Override
    public void onSubscriptionReset(Reset.Reason reason) {}
}
