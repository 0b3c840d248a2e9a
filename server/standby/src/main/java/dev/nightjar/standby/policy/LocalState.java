/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.policy.SourceCosts.Baseline;
import dev.nightjar.state.cluster.StandbyRegistry;
import org.jspecify.annotations.Nullable;

/**
 * What the standby's leader knows about itself when an event occurs.
 *
 * @param now the monotonic time in milliseconds since it became the leader
 * @param logged the replicated state
 * @param receivedRevision the newest revision that has arrived on the open watch of etcd; 0 if none is open
 * @param shortage why the standby cannot take more data, or null
 * @param heldLeases the number of leases from the source that do not expire yet
 * @param unknownTtls the number of leases whose TTL has not been read
 */
public record LocalState(
        long now,
        StandbyState logged,
        long revision,
        long compactedRevision,
        long receivedRevision,
        @Nullable String shortage,
        long heldLeases,
        long unknownTtls) {

    StandbyStatus status() {
        return logged.getStatus();
    }

    State state() {
        return status().getState();
    }

    boolean isPromoted() {
        return !StandbyRegistry.isReadOnly(state());
    }

    Baseline baseline() {
        return new Baseline(logged.getSourceBytes(), logged.getSourceCompactedRevision());
    }
}
