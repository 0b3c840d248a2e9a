/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.standby.policy.FailureKind;
import dev.nightjar.standby.policy.OperationResult.Failed;
import java.io.UncheckedIOException;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionException;

/** Why a standby cannot do something. The message is for operators. */
public final class StandbyException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final FailureKind kind;

    public StandbyException(FailureKind kind, String message) {
        super(message, null, false, false);
        this.kind = kind;
    }

    StandbyException(Failed failure) {
        this(failure.kind(), failure.message());
    }

    public FailureKind kind() {
        return kind;
    }

    static StandbyException transientFailure(String message) {
        return new StandbyException(FailureKind.TRANSIENT, message);
    }

    static StandbyException refused(String message) {
        return new StandbyException(FailureKind.REFUSED, message);
    }

    static StandbyException diverged(String reason) {
        return new StandbyException(Failed.diverged(reason));
    }

    Failed toResult() {
        return new Failed(kind, String.valueOf(getMessage()));
    }

    /** Classifies any failure. An unexpected failure counts as {@code REFUSED}. */
    public static StandbyException of(Throwable failure) {
        return switch (failure) {
            case StandbyException known -> known;
            case CompletionException e when e.getCause() != null -> of(e.getCause());
            case RpcException e ->
                new StandbyException(
                        Errors.isTransient(e.status()) ? FailureKind.TRANSIENT : FailureKind.REFUSED, describe(e));
            case CancellationException _ -> transientFailure("the operation was canceled");
            case UncheckedIOException e -> refused(FileErrors.describe(Objects.requireNonNull(e.getCause())));
            default -> refused(failure.toString());
        };
    }

    private static String describe(RpcException error) {
        Throwable cause = error.getCause();
        while (cause != null && cause.getCause() != null) {
            cause = cause.getCause();
        }
        String text = Errors.text(error.status());
        return cause != null && cause.getMessage() != null
                ? text + ": " + cause.getMessage()
                : Errors.isAuthError(error.status())
                        ? text + "; the standby's user needs the root role on the source"
                        : text;
    }
}
