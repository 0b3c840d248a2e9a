/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

/** Kinds of requests between members that must not hold one another up; each has a connection of its own. */
public enum PeerLane {
    /** Entries of the log and commit notifications. */
    LOG,
    /** Votes, heartbeats and read barriers: small and urgent. */
    CONTROL,
    /** Pieces of snapshot files. */
    FILES,
    /** Writes for the leader to put into the log. */
    WRITES,
    /** The same for lease, alarm and membership commands, which must not wait behind clients' writes. */
    URGENT,
    /** What members ask each other now and then: versions, hashes, whether a learner may vote. */
    QUERIES
}
