/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.auth.AuthView;
import dev.nightjar.core.auth.Caller;
import io.grpc.Status;
import org.jspecify.annotations.Nullable;

/**
 * What a method requires of its callers, whatever the request.
 *
 * @param need who may call
 * @param freshness how recent the auth state must be to admit a caller
 * @param unknownCode whether errors have code Unknown, as in etcd's lock and election services
 */
record AccessPolicy(Need need, Freshness freshness, boolean unknownCode) {
    /** Authenticate. */
    static final AccessPolicy LOGIN = new AccessPolicy(Need.IGNORED, Freshness.LINEARIZABLE, false);

    static final AccessPolicy ANYONE = new AccessPolicy(Need.ANYONE, Freshness.LOCAL, false);
    static final AccessPolicy USER = new AccessPolicy(Need.USER, Freshness.LOCAL, false);
    static final AccessPolicy ROOT = new AccessPolicy(Need.ROOT, Freshness.LOCAL, false);

    /** For proposals whose apply step does not check the caller. */
    static final AccessPolicy USER_PROPOSAL = new AccessPolicy(Need.USER, Freshness.LINEARIZABLE, false);

    /** For administrative proposals: their apply step does not check whether a token was revoked. */
    static final AccessPolicy ROOT_PROPOSAL = new AccessPolicy(Need.ROOT, Freshness.LINEARIZABLE, false);

    /** For maintenance that has to work without a quorum. */
    static final AccessPolicy ROOT_MAINTENANCE = new AccessPolicy(Need.ROOT, Freshness.BEST_EFFORT, false);

    /** For methods of the lock and election services. */
    static final AccessPolicy LOCK = new AccessPolicy(Need.USER, Freshness.LOCAL, true);

    /** For methods of the lock and election services that may grant a lease. */
    static final AccessPolicy LOCK_WITH_LEASE = new AccessPolicy(Need.USER, Freshness.LINEARIZABLE, true);

    enum Need {
        /** Credentials are not looked at. */
        IGNORED,
        /** Credentials are optional, but must be valid if present. */
        ANYONE,
        USER,
        ROOT
    }

    enum Freshness {
        /** The member's own state is enough. */
        LOCAL,
        /** After a read barrier if the cluster provides one quickly, else by the member's own state. */
        BEST_EFFORT,
        /** Only after a read barrier. */
        LINEARIZABLE
    }

    /** Returns null if the caller may call the method. etcd's own errors take precedence over a revoked token. */
    @Nullable
    ApiError check(AuthView view, Caller caller) {
        ApiError error = switch (need) {
            case IGNORED, ANYONE -> null;
            case USER -> view.checkUser(caller);
            case ROOT -> view.checkRoot(caller);
        };
        return error == null ? view.checkNotRevoked(caller) : error;
    }

    Status status(ApiError error) {
        return unknownCode && error != ApiError.INVALID_AUTH_TOKEN
                ? Status.UNKNOWN.withDescription(error.text())
                : Errors.status(error);
    }
}
