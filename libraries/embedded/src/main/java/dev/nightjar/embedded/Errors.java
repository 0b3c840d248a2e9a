/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.AuthException;
import dev.nightjar.CompactedException;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.NightjarException;
import dev.nightjar.NoSpaceException;
import dev.nightjar.UnavailableException;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.core.ApiError;
import io.grpc.Status;
import java.util.Objects;

/** Converts the errors of the etcd API to the exceptions of the public API. Stateless. */
final class Errors {
    private Errors() {}

    static NightjarException of(Status status) {
        String text = Objects.requireNonNullElse(
                status.getDescription(), status.getCode().name());
        for (ApiError error : ApiError.values()) {
            if (error.text().equals(text)) {
                return of(error);
            }
        }
        return byCode(status.getCode(), text);
    }

    /** Converts the last response of a watch. Its cancel reason may wrap the error text in a gRPC status string. */
    static NightjarException ofCanceledWatch(WatchResponse response) {
        if (response.getCompactRevision() > 0) {
            return new CompactedException(ApiError.COMPACTED.text(), response.getCompactRevision());
        }
        String reason = response.getCancelReason();
        for (ApiError error : ApiError.values()) {
            if (reason.endsWith(error.text())) {
                return of(error);
            }
        }
        return new InvalidRequestException(reason);
    }

    static NightjarException of(ApiError error) {
        return switch (error) {
            case LEASE_NOT_FOUND -> new LeaseNotFoundException(error.text());
            case NO_SPACE -> new NoSpaceException(error.text());
            case AUTH_FAILED, AUTH_OLD_REVISION, INVALID_AUTH_TOKEN, NO_PASSWORD_USER, PERMISSION_DENIED, USER_EMPTY ->
                new AuthException(error.text());
            case MEMBERS_NOT_STARTED, NOT_FOR_LEARNERS, TRANSFER_TIMEOUT ->
                new UnavailableException(error.text(), null);
            default -> byCode(Status.fromCodeValue(error.code()).getCode(), error.text());
        };
    }

    /** Returns whether an error only reports that the server has stopped, which is not worth logging. */
    static boolean isStopped(Throwable error) {
        return ApiError.STOPPED.text().equals(error.getMessage());
    }

    private static NightjarException byCode(Status.Code code, String text) {
        return switch (code) {
            case INVALID_ARGUMENT, NOT_FOUND, FAILED_PRECONDITION, OUT_OF_RANGE -> new InvalidRequestException(text);
            case UNAVAILABLE, DEADLINE_EXCEEDED, CANCELLED, RESOURCE_EXHAUSTED -> new UnavailableException(text, null);
            default -> new NightjarException(text, null);
        };
    }
}
