/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;

/** Classifies gRPC errors and formats them like etcdctl. */
public final class RpcErrors {

    private static final String SERVER_PREFIX = "etcdserver: ";

    static final Status CONNECT_TIMEOUT = Status.DEADLINE_EXCEEDED.withDescription("no connection");

    private RpcErrors() {}

    /** Converts a failed call to a command failure. */
    public static CtlException failure(StatusRuntimeException e) {
        return new CtlException(ExitCode.ERROR, format(e.getStatus()), e);
    }

    /** Returns an etcd server error verbatim, and any other status in grpc-go's format. */
    public static String format(Status status) {
        String description = status.getDescription();
        if (status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
            return "context deadline exceeded";
        }
        if (description != null && description.startsWith(SERVER_PREFIX)) {
            return description;
        }
        return "rpc error: code = " + name(status.getCode()) + " desc = " + (description == null ? "" : description);
    }

    /** Returns the message to print for a failed call or a {@link CtlException}. */
    public static String message(RuntimeException e) {
        return e instanceof StatusRuntimeException rpcError
                ? format(rpcError.getStatus())
                : String.valueOf(e.getMessage());
    }

    /** Returns whether the deadline expired before any connection was established. */
    public static boolean isConnectTimeout(Status status) {
        return status.equals(CONNECT_TIMEOUT);
    }

    /** Returns whether the call failed because the cluster was temporarily unavailable. */
    public static boolean isUnavailable(Status status) {
        return status.getCode() == Status.Code.UNAVAILABLE || status.getCode() == Status.Code.DEADLINE_EXCEEDED;
    }

    /** Returns whether a request or its response exceeded a size limit of the server or of gRPC. */
    public static boolean isTooLarge(Status status) {
        String description = String.valueOf(status.getDescription());
        return description.equals("etcdserver: request is too large")
                || description.equals("etcdserver: too many operations in txn request")
                || description.contains("larger than max")
                || description.contains("exceeds maximum size");
    }

    private static String name(Status.Code code) {
        return switch (code) {
            case OK -> "OK";
            case CANCELLED -> "Canceled";
            case UNKNOWN -> "Unknown";
            case INVALID_ARGUMENT -> "InvalidArgument";
            case DEADLINE_EXCEEDED -> "DeadlineExceeded";
            case NOT_FOUND -> "NotFound";
            case ALREADY_EXISTS -> "AlreadyExists";
            case PERMISSION_DENIED -> "PermissionDenied";
            case RESOURCE_EXHAUSTED -> "ResourceExhausted";
            case FAILED_PRECONDITION -> "FailedPrecondition";
            case ABORTED -> "Aborted";
            case OUT_OF_RANGE -> "OutOfRange";
            case UNIMPLEMENTED -> "Unimplemented";
            case INTERNAL -> "Internal";
            case UNAVAILABLE -> "Unavailable";
            case DATA_LOSS -> "DataLoss";
            case UNAUTHENTICATED -> "Unauthenticated";
        };
    }
}
