/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import dev.nightjar.bootstrap.datadir.Corruption;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser.TooManyElementsException;
import io.grpc.Status;
import java.io.IOException;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Objects;

/** Maps errors to gRPC statuses. */
public final class Statuses {

    /** For unexpected exceptions, whose details go only to the server's log. */
    public static final Status INTERNAL_ERROR = Status.INTERNAL.withDescription("the server failed on this call");

    private static final EnumMap<ApiError, Status> BY_ERROR = new EnumMap<>(ApiError.class);

    static {
        for (ApiError error : ApiError.values()) {
            BY_ERROR.put(error, Status.fromCodeValue(error.code()).withDescription(error.text()));
        }
    }

    private Statuses() {}

    public static Status status(ApiError error) {
        return Objects.requireNonNull(BY_ERROR.get(error));
    }

    /** Returns etcd's corruption error if corrupt stored bytes caused the failure, otherwise {@code fallback}. */
    public static Status status(Throwable failure, Status fallback) {
        return Corruption.find(failure) == null ? fallback : status(ApiError.CORRUPT);
    }

    /** Formats an error as grpc-go does. Clients compare the cancel reason of a watch with this text. */
    public static String text(ApiError error) {
        return "rpc error: code = " + codeName(status(error).getCode()) + " desc = " + error.text();
    }

    /** Returns the name that grpc-go uses for a code, such as {@code NotFound}. */
    public static String codeName(Status.Code code) {
        if (code == Status.Code.OK) {
            return "OK";
        }
        if (code == Status.Code.CANCELLED) {
            return "Canceled";
        }
        StringBuilder name = new StringBuilder();
        for (String word : code.name().split("_", -1)) {
            name.append(word.charAt(0)).append(word.substring(1).toLowerCase(Locale.ROOT));
        }
        return name.toString();
    }

    /** Returns the status for a request that could not be parsed. */
    public static Status malformed(IOException e) {
        if (e instanceof TooManyElementsException) {
            return status(ApiError.REQUEST_TOO_LARGE);
        }
        return Status.INTERNAL.withDescription("grpc: error unmarshalling request: " + e.getMessage());
    }

    static Status tooManyMessages(String call) {
        return Status.INTERNAL.withDescription(call + " takes one request message, but more came");
    }

    static Status missingMessage(String call) {
        return Status.INTERNAL.withDescription(call + " takes one request message, but none came");
    }
}
