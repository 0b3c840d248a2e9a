/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.time.Duration;
import java.util.List;

/**
 * The state of a lease at one moment. When a lease expires or is revoked, its keys are deleted in one revision.
 *
 * @param id identifies the lease; never 0
 * @param ttl the time to live that was granted, in whole seconds
 * @param remaining the time until it expires unless it is renewed, rounded down to seconds
 * @param keys the attached keys; filled only by {@link Store#lease}
 */
public record Lease(long id, Duration ttl, Duration remaining, List<Bytes> keys) {
    /** Copies the list. */
    public Lease {
        keys = List.copyOf(keys);
    }
}
