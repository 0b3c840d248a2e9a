/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.state.auth.Caller;
import io.grpc.Status;
import org.jspecify.annotations.Nullable;

/** What a method requires of its callers, independent of the request. */
public enum AccessPolicy {
    /** For Authenticate, which ignores existing credentials. */
    LOGIN(Requirement.IGNORED, Freshness.LINEARIZABLE, false),
    ANYONE(Requirement.ANYONE, Freshness.LOCAL, false),
    USER(Requirement.USER, Freshness.LOCAL, false),
    ROOT(Requirement.ROOT, Freshness.LOCAL, false),
    /** For proposals whose apply step does not check the caller. */
    USER_PROPOSAL(Requirement.USER, Freshness.LINEARIZABLE, false),
    /** For administrative proposals: their apply step does not check whether a token was revoked. */
    ROOT_PROPOSAL(Requirement.ROOT, Freshness.LINEARIZABLE, false),
    /** For maintenance that has to work without a quorum. */
    ROOT_MAINTENANCE(Requirement.ROOT, Freshness.BEST_EFFORT, false),
    /** For the lock and election services. */
    LOCK(Requirement.USER, Freshness.LOCAL, true),
    /** For methods of the lock and election services that may grant a lease. */
    LOCK_WITH_LEASE(Requirement.USER, Freshness.LINEARIZABLE, true);

    private final Requirement requirement;
    private final Freshness freshness;
    private final boolean unknownCode;

    /** @param unknownCode whether errors have code Unknown, as in etcd's lock and election services */
    AccessPolicy(Requirement requirement, Freshness freshness, boolean unknownCode) {
        this.requirement = requirement;
        this.freshness = freshness;
        this.unknownCode = unknownCode;
    }

    boolean ignoresCredentials() {
        return requirement == Requirement.IGNORED;
    }

    boolean isForUsers() {
        return requirement == Requirement.USER;
    }

    Freshness freshness() {
        return freshness;
    }

    private enum Requirement {
        /** Credentials are not checked. */
        IGNORED,
        /** Credentials are optional, but must be valid if present. */
        ANYONE,
        USER,
        ROOT
    }

    /** How recent the auth state must be to admit a caller. */
    enum Freshness {
        /** The member's local state is sufficient. */
        LOCAL,
        /** After a read barrier if one completes quickly, otherwise by local state. */
        BEST_EFFORT,
        /** Only after a read barrier. */
        LINEARIZABLE
    }

    /** Returns null if the caller may call the method. etcd's own errors take precedence over a revoked token. */
    @Nullable
    ApiError check(AuthView view, Caller caller) {
        ApiError error = switch (requirement) {
            case IGNORED, ANYONE -> null;
            case USER -> view.checkUser(caller);
            case ROOT -> view.checkRoot(caller);
        };
        return error == null ? view.checkNotRevoked(caller) : error;
    }

    Status status(ApiError error) {
        return unknownCode && error != ApiError.INVALID_AUTH_TOKEN
                ? Status.UNKNOWN.withDescription(error.text())
                : Statuses.status(error);
    }
}
