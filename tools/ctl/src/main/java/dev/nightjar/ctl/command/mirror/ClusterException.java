/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import dev.nightjar.clientcore.Errors;
import dev.nightjar.ctl.connection.RpcErrors;
import io.grpc.Status;
import java.io.Serial;

/** A failed call to the source or the destination. The message names the cluster. */
final class ClusterException extends RuntimeException {

    @Serial
    private static final long serialVersionUID = 1L;

    /** How the mirror can recover. */
    enum Kind {
        /** Resume. A write may or may not have been applied. */
        TRANSIENT,
        /** Read a newer revision. */
        COMPACTED,
        /** Send or request less at a time. */
        TOO_LARGE,
        FATAL
    }

    private final Kind kind;

    ClusterException(String cluster, Kind kind, String message) {
        super(cluster + ": " + message);
        this.kind = kind;
    }

    ClusterException(String cluster, Status status) {
        super(cluster + ": " + Errors.text(status), status.asRuntimeException());
        this.kind = classify(status);
    }

    Kind kind() {
        return kind;
    }

    String text() {
        return String.valueOf(getMessage());
    }

    private static Kind classify(Status status) {
        if (RpcErrors.isTooLarge(status)) {
            return Kind.TOO_LARGE;
        }
        String text = Errors.text(status);
        if (text.equals(Errors.COMPACTED)) {
            return Kind.COMPACTED;
        }
        boolean temporary = Errors.isTransient(status)
                || Errors.isStaleToken(status)
                || text.equals(Errors.FUTURE_REVISION)
                || !(Errors.isRefusal(status) || Errors.isAuthError(status));
        return temporary ? Kind.TRANSIENT : Kind.FATAL;
    }
}
