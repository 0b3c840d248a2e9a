/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.rpc;

/** Chooses the member for each attempt of a request. Thread-safe. */
@FunctionalInterface
public interface Router {
    /**
     * Returns the member to use now.
     *
     * @throws RpcException if there is none
     */
    Transport route();

    /** Returns whether a failed member is replaced. Only then are requests retried and streams resumed. */
    default boolean failsOver() {
        return false;
    }

    /** Returns false while no member is known to work. */
    default boolean isConnected() {
        return true;
    }

    /** Returns the oldest revision that can be read, or 0 if it is unknown. */
    default long compactedRevision() {
        return 0;
    }
}
