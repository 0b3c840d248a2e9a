/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.core.ApiError;
import org.jspecify.annotations.Nullable;

/** Records lease renewals in the log. Used on one event loop. */
@FunctionalInterface
public interface Renewals {

    /** Calls back on the event loop when the renewal has been applied or has failed. */
    void renew(long lease, Callback callback);

    /** Receives the outcome of one renewal. */
    @FunctionalInterface
    interface Callback {
        /**
         * @param ttlSeconds the lease's TTL; 0 if it did not exist, or if there is an error
         * @param error null on success
         */
        void done(long ttlSeconds, @Nullable ApiError error);
    }
}
