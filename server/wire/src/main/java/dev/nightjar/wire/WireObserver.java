/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.grpc.Status;

/** Receives call, message and connection events for metrics. Called on the event loops; must be thread-safe. */
public interface WireObserver {

    /** Called when a call to a registered method starts. */
    default void callStarted(String fullMethod) {}

    /** Called when a call to a registered method ends, with its duration. */
    default void callEnded(String fullMethod, Status.Code code, long nanos) {}

    /** Called for each request message, with its uncompressed size. */
    default void messageReceived(String fullMethod, int bytes) {}

    /** Called when response messages are queued, with their total size excluding prefixes. */
    default void messagesSent(String fullMethod, int messages, int bytes) {}

    /** Called when a connection is opened (+1) or closed (-1). */
    default void connectionCountChanged(int delta) {}
}
