/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.ApiError;
import org.jspecify.annotations.Nullable;

/** Ignores all events. */
public final class NoopRequestObserver implements RequestObserver {
    @Override
    public void written(String type, @Nullable ApiError error, long nanos) {}

    @Override
    public void ranged(boolean success, long nanos, byte[] request) {}

    @Override
    public void txnRead(boolean success, long nanos, byte[] request) {}

    @Override
    public void leaseGranted(long ttlSeconds) {}

    @Override
    public void leaseRenewed() {}

    @Override
    public void promoted(@Nullable ApiError error) {}

    @Override
    public void watchRequestFailed() {}
}
