/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import dev.nightjar.ctl.client.RpcErrors;
import io.grpc.Status;
import java.io.Serial;

/** A failed call to the source or the destination. The message names the cluster. */
final class ClusterException extends RuntimeException {

    @Serial
    private static final long serialVersionUID = 1L;

    /** How the mirror can recover. */
    enum Kind {
        /** Reconnect and resume. A write may or may not have been applied. */
        TRANSIENT,
        /** Read a newer revision. */
        COMPACTED,
        /** Send or request less at a time. */
        TOO_LARGE,
        FATAL
    }

    private final String cluster;
    private final Kind kind;

    ClusterException(String cluster, Kind kind, String message) {
        super(cluster + ": " + message);
        this.cluster = cluster;
        this.kind = kind;
    }

    ClusterException(String cluster, Status status) {
        super(
                cluster + ": " + (RpcErrors.isConnectTimeout(status) ? "no connection" : RpcErrors.format(status)),
                status.asRuntimeException());
        this.cluster = cluster;
        this.kind = classify(status);
    }

    /** Returns the {@link ClusterClient#name() name} of the cluster that failed. */
    String cluster() {
        return cluster;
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
        return switch (String.valueOf(status.getDescription())) {
            case RpcErrors.COMPACTED -> Kind.COMPACTED;
            case "etcdserver: mvcc: database space exceeded" -> Kind.FATAL;
            case "etcdserver: too many requests",
                    "etcdserver: mvcc: required revision is a future revision",
                    "etcdserver: invalid auth token",
                    "etcdserver: revision of auth store is old" -> Kind.TRANSIENT;
            default ->
                switch (status.getCode()) {
                    // etcd reports dropped proposals and its own timeouts as UNKNOWN.
                    case UNAVAILABLE, DEADLINE_EXCEEDED, CANCELLED, INTERNAL, UNKNOWN, RESOURCE_EXHAUSTED ->
                        Kind.TRANSIENT;
                    default -> Kind.FATAL;
                };
        };
    }
}
