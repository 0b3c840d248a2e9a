/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.google.protobuf.Message;
import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Prevents a member from leading by dropping messages, which Raft tolerates. JRaft cannot be asked to step down
 * instead, because it may be blocked on the disk while holding its node lock. Thread-safe.
 */
final class Eligibility {
    private final LongSupplier nanoClock;
    private final long transferNanos;
    private volatile long ineligibleSinceNanos;
    private volatile boolean eligible = true;

    /** @param transferTime how long an ineligible leader keeps replicating, so that a successor can catch up */
    Eligibility(LongSupplier nanoClock, Duration transferTime) {
        this.nanoClock = nanoClock;
        this.transferNanos = transferTime.toNanos();
    }

    void set(boolean newEligible) {
        if (eligible && !newEligible) {
            ineligibleSinceNanos = nanoClock.getAsLong();
        }
        eligible = newEligible;
    }

    boolean isEligible() {
        return eligible;
    }

    boolean canSend(Message request) {
        if (eligible) {
            return true;
        }
        return request instanceof AppendEntriesRequest
                ? nanoClock.getAsLong() - ineligibleSinceNanos < transferNanos
                : !(request instanceof RequestVoteRequest);
    }

    boolean canReceive(Message request) {
        return eligible || !(request instanceof TimeoutNowRequest);
    }
}
