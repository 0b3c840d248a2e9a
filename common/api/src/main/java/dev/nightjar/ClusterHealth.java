/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.util.Optional;

/**
 * How a member of a {@linkplain Nightjar.Builder#members list} sees its cluster. Immutable.
 *
 * @param voters the number of members that count towards the quorum
 * @param availableVoters how many of them respond, have a leader and can write
 * @param pendingChange why the membership differs from the list, and what the change waits for; empty if they are equal
 */
public record ClusterHealth(int voters, int availableVoters, Optional<String> pendingChange) {
    /** Returns how many more voters can stop before writes do. At 0, restarting a running voter loses the quorum. */
    public int toleratedFailures() {
        return Math.max(0, availableVoters - (voters / 2 + 1));
    }
}
