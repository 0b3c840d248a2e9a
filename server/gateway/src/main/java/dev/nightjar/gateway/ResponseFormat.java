/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import dev.nightjar.wire.HttpCall;
import io.grpc.Status;

/** The framing of a gateway call's responses and errors in the HTTP body. Implementations are immutable. */
interface ResponseFormat {

    /** Returns an unused encoder for the responses. */
    JsonResponseEncoder newEncoder();

    /** Returns whether the body is a stream with one line per response. */
    boolean isLineDelimited();

    /** Sends status 200 with the headers, and whatever precedes the first response. */
    void begin(HttpCall http);

    /** Returns whether an error before the first response is reported by the HTTP status, rather than after a 200. */
    boolean isHttpError(Status status);

    /** Returns the body for an HTTP error status. */
    String errorBody(Status status);

    /** Returns the end of a body that was begun with status 200. */
    String errorTrailer(Status status);
}
