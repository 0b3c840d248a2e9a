/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.state.ApiError;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/** A space guard whose limits a test sets. By default it restricts nothing. */
final class FakeSpaceGuard implements Proposer.SpaceGuard {
    long maxBytesInFlight = Long.MAX_VALUE;
    int minRejectedBytes = Integer.MAX_VALUE;

    @Override
    public long maxBytesInFlight() {
        return maxBytesInFlight;
    }

    @Override
    public boolean shouldReject(PendingWrite write) {
        return write.body().length >= minRejectedBytes;
    }

    @Override
    public void onRejected(Executor eventLoop, Consumer<ApiError> callback) {
        callback.accept(ApiError.NO_SPACE);
    }
}
