/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.ApiError;
import dev.nightjar.server.node.datadir.Corruption;
import io.grpc.Status;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Objects;

/** Errors of the state machine as gRPC statuses. Stateless. */
public final class Errors {
    private static final EnumMap<ApiError, Status> BY_ERROR = new EnumMap<>(ApiError.class);

    static {
        for (ApiError error : ApiError.values()) {
            BY_ERROR.put(error, Status.fromCodeValue(error.code()).withDescription(error.text()));
        }
    }

    private Errors() {}

    /** The error as the text of a watch's end has it: that of Go's gRPC library, which clients compare. */
    public static String text(ApiError error) {
        String[] words = status(error).getCode().name().split("_", -1);
        StringBuilder code = new StringBuilder();
        for (String word : words) {
            code.append(word.charAt(0)).append(word.substring(1).toLowerCase(Locale.ROOT));
        }
        return "rpc error: code = " + code + " desc = " + error.text();
    }

    /** Returns etcd's corruption error if corrupt stored bytes caused the failure, otherwise {@code fallback}. */
    static Status status(Throwable failure, Status fallback) {
        return Corruption.find(failure) == null ? fallback : status(ApiError.CORRUPT);
    }

    static Status status(ApiError error) {
        return Objects.requireNonNull(BY_ERROR.get(error));
    }
}
