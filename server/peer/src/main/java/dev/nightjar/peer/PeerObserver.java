/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.consensus.MemberId;

/** Observes peer traffic for metrics. Called on event loops; must not block. */
@FunctionalInterface
public interface PeerObserver {

    /** Returns the observer for one peer. Callers may cache it. */
    Traffic forPeer(MemberId member);

    /** Observes the traffic to and from one peer. */
    interface Traffic {
        /** Called when a message is written to the connection. */
        default void onSent(int bytes) {}

        default void onReceived(int bytes) {}

        /** Called when a request could not be sent or got no response. */
        default void onSendFailure() {}

        /** Called when an inbound message was rejected or malformed. */
        default void onReceiveFailure() {}

        /** Called with the round-trip time of a ping. */
        default void onRoundTrip(long nanos) {}

        /** Called when the control connection is lost. */
        default void onDisconnect() {}
    }
}
