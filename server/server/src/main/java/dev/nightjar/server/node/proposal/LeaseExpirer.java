/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.LeaseCommand;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;

/**
 * On the leader, proposes the expiry of leases and the periodic timestamps of the lease clock, see {@link Lessor}.
 * Confined to the ticker thread.
 */
public final class LeaseExpirer {
    /** Limits expiries to one log entry at a time, so that they delay client writes by no more than that. */
    static final int MAX_EXPIRIES_IN_FLIGHT = 400;

    /** The likely causes of a failure, a full disk or an alarm, do not go away quickly. */
    private static final long BACKOFF_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Lessor lessor;
    private final LongSupplier nanoTime;
    private final BiConsumer<Long, List<PendingWrite>> proposer;
    private final Executor ticker;
    private final LongAdder expiredCount = new LongAdder();
    private int expiriesInFlight;
    private boolean timestampInFlight;

    /** Zero unless an expiry has failed recently. */
    private long backoffEndNanos;

    /** @param proposer see {@link Proposer#submitAsLeader} */
    public LeaseExpirer(
            Lessor lessor, LongSupplier nanoTime, BiConsumer<Long, List<PendingWrite>> proposer, Executor ticker) {
        this.lessor = lessor;
        this.nanoTime = nanoTime;
        this.proposer = proposer;
        this.ticker = ticker;
    }

    /** Returns how many leases this member has expired since it started. Thread-safe. */
    public long expiredCount() {
        return expiredCount.sum();
    }

    /** Proposes the commands that are due. Called several times per second. */
    public void tick() {
        proposeExpiries();
        if (!timestampInFlight && lessor.isTimestampDue()) {
            timestampInFlight = true;
            byte[] command = new LeaseCommand(0, 0, Lessor.NO_TIME).encode();
            proposer.accept(
                    lessor.leaderTerm(), List.of(PendingWrite.of(CommandType.LEASE_CLOCK, command, ticker, _ -> {
                        timestampInFlight = false;
                        proposeExpiries();
                    })));
        }
    }

    private void proposeExpiries() {
        if (backoffEndNanos != 0 && nanoTime.getAsLong() - backoffEndNanos < 0) {
            return;
        }
        backoffEndNanos = 0;
        long term = lessor.leaderTerm(); // read before the decision, which must not carry over into a later term
        List<PendingWrite> writes = lessor.takeExpired(MAX_EXPIRIES_IN_FLIGHT - expiriesInFlight).stream()
                .map(this::toWrite)
                .toList();
        if (!writes.isEmpty()) {
            expiriesInFlight += writes.size();
            proposer.accept(term, writes);
        }
    }

    private PendingWrite toWrite(Lessor.Expiry expiry) {
        byte[] command = new LeaseCommand(expiry.lease().id(), 0, expiry.recordedMillis()).encode();
        return PendingWrite.of(CommandType.LEASE_EXPIRE, command, ticker, result -> onResult(expiry.lease(), result));
    }

    private void onResult(Lease lease, Result result) {
        expiriesInFlight--;
        if (result instanceof Result.Failed(ApiError error)) {
            if (error != ApiError.LEASE_NOT_FOUND) { // that error only means it was revoked or renewed meanwhile
                backoffEndNanos = nanoTime.getAsLong() + BACKOFF_NANOS;
            }
            lessor.requeue(lease);
        } else {
            expiredCount.increment();
        }
        if (expiriesInFlight == 0) {
            proposeExpiries();
        }
    }
}
