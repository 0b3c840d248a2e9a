/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import io.grpc.Status;

/** Chooses the member for each attempt of a request. Thread-safe. */
@FunctionalInterface
public interface Router {
    /**
     * Returns the member to use now.
     *
     * @throws RpcException if there is none
     */
    CallTransport route();

    /** Returns the router for the attempts of one request, which may keep state between them. */
    default Router forRequest(Request request) {
        return this;
    }

    /** Returns whether a failed member is replaced. If so, requests are retried and streams resumed. */
    default boolean failsOver() {
        return false;
    }

    /** Offers a retry that is safe to a router that does not fail over. Returns whether the router will run it. */
    default boolean scheduleRetry(Status error, Runnable retry) {
        return false;
    }

    /** Returns false while no member is known to work. */
    default boolean isConnected() {
        return true;
    }

    /** Returns the greatest {@link Call#arrivingBytes} of the open calls. */
    default long arrivingBytes() {
        return 0;
    }

    /** Returns false if a watcher has found that the server does not {@linkplain Call#reportsProgress report progress}. */
    default boolean reportsProgress() {
        return true;
    }

    /** Returns the oldest revision that can be read, or 0 if it is unknown. */
    default long compactedRevision() {
        return 0;
    }
}
