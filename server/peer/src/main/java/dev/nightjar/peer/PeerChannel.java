/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

/**
 * The classes of peer traffic. Each has its own connection, which avoids head-of-line blocking between them.
 *
 * <p>The constants' names and order are part of the wire protocol.
 */
public enum PeerChannel {
    /** Raft log entries and commit notifications. */
    LOG,
    /** Votes, heartbeats and read barriers, which are small and latency-sensitive. */
    CONTROL,
    /** Raft snapshot transfers. */
    FILES,
    /** Client writes that are forwarded to the leader. */
    WRITES,
    /** Forwarded lease, alarm and membership commands, which must not queue behind client writes. */
    URGENT,
    /** Lease renewals and other small requests; see {@link PeerQueries}. */
    QUERIES;

    /**
     * Returns whether the channel carries log entries. Such channels run on the replication loop, which may wait for
     * JRaft's locks, and the others on the control loop, which never does.
     */
    boolean isReplication() {
        return this == LOG || this == WRITES || this == URGENT;
    }
}
