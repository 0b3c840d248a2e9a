/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.base.Supervisor;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.LeaseCommand;
import dev.nightjar.state.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.Lessor;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;

/**
 * On the leader, proposes what the {@link Lessor} has decided: expiries, and for long leases checkpoints and renewals.
 * Confined to the ticker thread.
 */
public final class LeaseProposer {
    /** Limits expiries to one log entry at a time, so that they delay client writes by no more than that. */
    static final int MAX_EXPIRIES_IN_FLIGHT = 400;

    /** The likely causes of a failure, a full disk or an alarm, do not go away quickly. */
    private static final long BACKOFF_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Lessor lessor;
    private final LongSupplier nanoTime;
    private final BiConsumer<Long, List<PendingWrite>> proposer;
    private final LongFunction<CompletableFuture<?>> barrier;
    private final Executor ticker;
    private final AtomicBoolean woken = new AtomicBoolean();
    private final LongAdder expiredCount = new LongAdder();
    private int expiriesInFlight;
    private boolean barrierInFlight;
    private boolean checkpointInFlight;

    /** Zero unless an expiry has failed recently. */
    private long backoffEndNanos;

    /**
     * @param proposer see {@link Proposer#submitAsLeader}
     * @param barrier confirms that this member leads in a term
     */
    public LeaseProposer(
            Lessor lessor,
            LongSupplier nanoTime,
            BiConsumer<Long, List<PendingWrite>> proposer,
            LongFunction<CompletableFuture<?>> barrier,
            Executor ticker) {
        this.lessor = lessor;
        this.nanoTime = nanoTime;
        this.proposer = proposer;
        this.barrier = barrier;
        this.ticker = ticker;
    }

    /** Returns how many leases this member has expired since it started. Thread-safe. */
    public long expiredCount() {
        return expiredCount.sum();
    }

    /** Proposes the commands that are due. Called several times per second. */
    public void tick() {
        proposeCheckpoint();
        Lessor.Time now = lessor.checkDeadlines();
        if (now == null || barrierInFlight) {
            return;
        }
        // Confirm leadership before proposing expiries. A leader without a quorum receives no forwarded renewals, but
        // its entries could still be committed after an election.
        barrierInFlight = true;
        Supervisor.observe(barrier.apply(now.term())
                .handle((_, failure) -> failure == null)
                .thenAcceptAsync(
                        confirmed -> {
                            barrierInFlight = false;
                            if (confirmed) {
                                proposeExpiries(now);
                            }
                        },
                        ticker));
    }

    /** Proposes the waiting renewals to the Raft log without waiting for the next tick. Thread-safe. */
    public void wake() {
        if (!woken.getAndSet(true)) {
            ticker.execute(() -> {
                woken.set(false);
                proposeCheckpoint();
            });
        }
    }

    /** Renewals carry a timestamp, so they also checkpoint the clock. */
    private void proposeCheckpoint() {
        if (checkpointInFlight) {
            return;
        }
        long[] renewed = lessor.takeUnrecorded();
        if (renewed.length > 0) {
            proposeCheckpoint(CommandType.LEASE_RENEW, new LeaseRenewals(renewed, Lessor.NO_TIME).encode());
        } else if (lessor.isCheckpointDue()) {
            proposeCheckpoint(CommandType.LEASE_CLOCK, new LeaseCommand(0, 0, Lessor.NO_TIME).encode());
        }
    }

    private void proposeCheckpoint(CommandType type, byte[] command) {
        checkpointInFlight = true;
        proposer.accept(lessor.leaderTerm(), List.of(PendingWrite.of(type, command, ticker, result -> {
            checkpointInFlight = false;
            if (result.errorOrNull() == null) {
                proposeCheckpoint();
            }
        })));
    }

    private void proposeExpiries(Lessor.Time time) {
        if (backoffEndNanos != 0 && nanoTime.getAsLong() - backoffEndNanos < 0) {
            return;
        }
        backoffEndNanos = 0;
        List<PendingWrite> writes = lessor.takeExpired(time, MAX_EXPIRIES_IN_FLIGHT - expiriesInFlight).stream()
                .map(expiry -> toWrite(time, expiry))
                .toList();
        if (!writes.isEmpty()) {
            expiriesInFlight += writes.size();
            proposer.accept(time.term(), writes);
        }
    }

    private PendingWrite toWrite(Lessor.Time time, Lessor.Expiry expiry) {
        byte[] command = new LeaseCommand(expiry.lease().id(), 0, expiry.recordedMillis()).encode();
        return PendingWrite.of(
                CommandType.LEASE_EXPIRE, command, ticker, result -> onResult(time, expiry.lease(), result));
    }

    private void onResult(Lessor.Time time, Lease lease, Result result) {
        expiriesInFlight--;
        if (result instanceof Result.Failed(ApiError error)) {
            if (error != ApiError.LEASE_NOT_FOUND) { // that error only means that another entry came first
                backoffEndNanos = nanoTime.getAsLong() + BACKOFF_NANOS;
            }
            lessor.requeue(lease);
        } else {
            expiredCount.increment();
        }
        if (expiriesInFlight == 0) {
            proposeExpiries(time);
        }
    }
}
