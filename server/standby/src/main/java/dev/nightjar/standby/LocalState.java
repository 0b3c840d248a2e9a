/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.proto.internal.StandbyState;
import org.jspecify.annotations.Nullable;

/**
 * What the standby's leader knows about itself when an event occurs.
 *
 * @param nowMillis monotonic time since it became the leader
 * @param logged the replicated state
 * @param receivedRevision the newest revision that has arrived on the open watch of etcd; 0 if none is open
 * @param shortage why the standby cannot take more data, or null
 * @param heldLeases the number of leases from the source that do not expire yet
 * @param unknownTtls the number of leases whose TTL has not been read
 */
record LocalState(
        long nowMillis,
        StandbyState logged,
        long revision,
        long compactedRevision,
        long receivedRevision,
        @Nullable String shortage,
        long heldLeases,
        long unknownTtls) {}
