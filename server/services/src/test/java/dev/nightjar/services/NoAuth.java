/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.replication.admission.RetentionLimiter;
import dev.nightjar.replication.admission.RetentionLimiter.Registration;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.wire.memory.StreamReservation.Admission;
import io.grpc.Status;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The authorization of a call while authentication is disabled. */
public enum NoAuth implements Authorization {
    INSTANCE;

    @Override
    public @Nullable ApiError check(Check check) {
        return null;
    }

    @Override
    public Permit permit(Check check, Runnable onAuthChange) {
        return new Permit() {
            @Override
            public @Nullable ApiError check() {
                return null;
            }

            @Override
            public void onExtended() {}

            @Override
            public void close() {}
        };
    }

    @Override
    public Caller writer() {
        return caller();
    }

    @Override
    public Caller caller() {
        return Caller.ANONYMOUS;
    }

    @Override
    public boolean retryAfterBarrier() {
        return false;
    }

    @Override
    public Registration limitRetention(Supplier<Retention> retention, Runnable onEvicted) {
        return new RetentionLimiter()
                .register(Runnable::run, () -> new RetentionLimiter.Client("test", "", "test"), retention, onEvicted);
    }

    @Override
    public Admission admitWatcher(long bytes) {
        return Admission.GRANTED;
    }

    @Override
    public Status status(ApiError error) {
        return Statuses.status(error);
    }

    @Override
    public Verdict authorize(Check check, boolean isWrite, Runnable retry) {
        return Verdict.PASS;
    }
}
