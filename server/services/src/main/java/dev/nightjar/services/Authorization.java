/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.replication.admission.RetentionLimiter.Registration;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.auth.RequestPermissions;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.memory.StreamReservation.Admission;
import io.grpc.Status;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Lets a handler check the caller of its call. Confined to the call's event loop. */
public interface Authorization {

    /** Starts the handler of an authorized call. */
    @FunctionalInterface
    interface Handler {
        RawCall.Listener start(RawCall call, Authorization authorization);
    }

    /** A permission that a request needs in addition to the {@link AccessPolicy} of its method. */
    @FunctionalInterface
    interface Check {
        Check NONE = permissions -> null;

        /** Returns null if the request is permitted. */
        @Nullable
        ApiError apply(RequestPermissions permissions);
    }

    /**
     * The continuing permission of a caller who has been admitted. It follows the user, not the token: a token expires,
     * and a JWT becomes stale with every unrelated auth change.
     */
    interface Permit {
        /**
         * Returns null if the permission still holds. Costs one comparison unless the auth state has changed. An auth
         * change is visible before any later revision is, so data that was read before a successful check was written
         * before a revocation.
         */
        @Nullable
        ApiError check();

        /** Reports that the permit's {@link Check} now also covers what the last {@link Authorization#check} admitted. */
        void onExtended();

        void close();
    }

    /**
     * Keeps checking the caller who has just passed {@link #check}, until the result is closed.
     *
     * @param onAuthChange runs soon after the auth state has changed, so that an idle stream can check its permit
     */
    Permit permit(Check check, Runnable onAuthChange);

    /** Authenticates the caller again, then applies the method's policy and the check; null if all pass. */
    @Nullable
    ApiError check(Check check);

    /**
     * Like {@link #check}, but first waits for a read barrier, at most once per message, if this member's state may be
     * stale.
     *
     * @param isWrite whether a denial must be confirmed by a quorum; without a quorum, the call fails as a write would
     * @param retry runs after the barrier, possibly before this returns
     */
    Verdict authorize(Check check, boolean isWrite, Runnable retry);

    /** Returns the caller as of the last {@link #check}. */
    Caller caller();

    /** Returns the {@link #caller} for a proposal, which also names the author if there is no user. */
    Caller writer();

    /** Holds the caller to account for what a read retains, until the result is closed; see {@code RetentionLimiter}. */
    Registration limitRetention(Supplier<Retention> retention, Runnable onEvicted);

    /**
     * Requests redelivery of a stream's current message after a read barrier, because this member may not have applied a
     * permission yet. The handler must not have acted on the message.
     *
     * @return false if the denial is final
     */
    boolean retryAfterBarrier();

    /** Reports a final denial to the audit log. Needed only if the denial does not become the status of the call. */
    default void onDenied(ApiError error) {}

    /**
     * Asks for long-lived memory, which the handler then adds to the call's {@code StreamReservation}. After {@link
     * Admission#WAITING} the current message is delivered again, so the handler must not have acted on it.
     */
    Admission admitWatcher(long bytes);

    /** Returns the status that the method reports for an error. */
    Status status(ApiError error);
}
