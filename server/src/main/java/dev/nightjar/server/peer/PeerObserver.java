/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.MemberId;

/** Observes peer traffic for metrics. Called on event loops; must not block. */
@FunctionalInterface
public interface PeerObserver {
    /** Ignores all events. */
    PeerObserver NONE = member -> new Traffic() {};

    /** Returns the observer for one peer. Callers may cache it. */
    Traffic with(MemberId member);

    /** Observes the traffic to and from one peer. */
    interface Traffic {
        /** Called when a message is written to the connection. */
        default void sent(int bytes) {}

        default void received(int bytes) {}

        /** Called when a request could not be sent or got no response. */
        default void sendFailed() {}

        /** Called when an inbound message was rejected or malformed. */
        default void receiveFailed() {}

        /** Called with the round-trip time of a ping. */
        default void roundTrip(long nanos) {}

        /** Called when the control connection is lost. */
        default void disconnected() {}
    }
}
