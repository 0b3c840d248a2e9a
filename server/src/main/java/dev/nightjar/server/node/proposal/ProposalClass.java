/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.core.apply.CommandType;

/** Groups of commands that have separate queues and limits, so that a flood of one cannot delay or reject another. */
public enum ProposalClass {
    /** Clients' writes. */
    DATA,
    /** Lease grants and revocations. */
    LEASE,
    /** Renewals, expiries and the lease clock, which have deadlines. */
    LEASE_TIME,
    /** Membership, alarms, versions, and whatever else a member proposes for itself. */
    CLUSTER;

    static ProposalClass of(CommandType type) {
        return switch (type) {
            case PUT, DELETE_RANGE, TXN, COMPACTION, AUTH -> DATA;
            case LEASE_GRANT, LEASE_REVOKE -> LEASE;
            case LEASE_RENEW, LEASE_EXPIRE, LEASE_CLOCK -> LEASE_TIME;
            default -> CLUSTER;
        };
    }

    /** Whether these commands bypass clients' writes when they are forwarded and at the leader. */
    boolean isUrgent() {
        return this != DATA;
    }

    /**
     * The bytes that may be queued or in flight. Clients' writes get an eighth of the heap, which may occupy a quarter,
     * because G1 gives a whole region to an array of more than half a region.
     */
    public long maxPendingBytes(long heapBytes) {
        return this == DATA ? Math.min(128L << 20, heapBytes / 8) : Math.min(8L << 20, heapBytes / 128);
    }
}
