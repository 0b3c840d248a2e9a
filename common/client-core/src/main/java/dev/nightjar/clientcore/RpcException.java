/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import io.grpc.Status;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;

/** A failed request. Has no stack trace: the caller's thread converts it to an exception of the public API. */
public final class RpcException extends RuntimeException {
    private final Status status;
    private final boolean outcomeUnknown;

    public RpcException(Status status, boolean outcomeUnknown) {
        super(status.getDescription(), status.getCause(), false, false);
        this.status = status;
        this.outcomeUnknown = outcomeUnknown;
    }

    /** Unwraps the failure of a future. */
    public static RpcException of(Throwable failure) {
        Throwable cause = failure instanceof CompletionException || failure instanceof ExecutionException
                ? failure.getCause()
                : failure;
        return cause instanceof RpcException known
                ? known
                : new RpcException(
                        Status.UNKNOWN.withDescription(String.valueOf(cause)).withCause(cause), false);
    }

    public Status status() {
        return status;
    }

    /** Returns whether the request is a write that may have been applied. */
    public boolean isOutcomeUnknown() {
        return outcomeUnknown;
    }
}
