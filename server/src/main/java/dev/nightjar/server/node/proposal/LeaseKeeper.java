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
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Ends the leases whose time is over, and tells the log the time while there are leases; on the leader. Owned by the
 * ticker.
 */
public final class LeaseKeeper {
    /** Leases being ended at a time: one log entry, so that clients' writes are not held up by more than that. */
    static final int MOST_ENDING = 400;

    /** After a failure: the reason, such as a full disk or an alarm, will last. */
    private static final long REST_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Lessor lessor;
    private final LongSupplier nanoTime;
    private final BiConsumer<Long, List<PendingWrite>> log;
    private final Executor ticker;
    private final LongAdder expired = new LongAdder();
    private int ending;

    /** Nothing is ended before that, as the log does not take it now. */
    private long restsUntilNanos;

    private boolean tellingTime;

    /** @param log see {@link LeaderProposals#propose} */
    public LeaseKeeper(
            Lessor lessor, LongSupplier nanoTime, BiConsumer<Long, List<PendingWrite>> log, Executor ticker) {
        this.lessor = lessor;
        this.nanoTime = nanoTime;
        this.log = log;
        this.ticker = ticker;
    }

    /** Leases ended for want of renewal since the start. Any thread. */
    public long expired() {
        return expired.sum();
    }

    /** Looks what is due; several times a second. */
    public void tick() {
        endExpired();
        if (!tellingTime && lessor.isClockDue()) {
            tellingTime = true;
            LeaseCommand command = new LeaseCommand(0, 0, Lessor.NO_TIME);
            log.accept(lessor.leaderTerm(), List.of(write(CommandType.LEASE_CLOCK, command, _ -> clockWritten())));
        }
    }

    private void clockWritten() {
        tellingTime = false;
        endExpired();
    }

    private void endExpired() {
        if (restsUntilNanos != 0 && nanoTime.getAsLong() - restsUntilNanos < 0) {
            return;
        }
        restsUntilNanos = 0;
        long term = lessor.leaderTerm(); // before the decision, which must not be carried into a later term
        List<PendingWrite> writes = lessor.takeExpired(MOST_ENDING - ending).stream()
                .map(this::expire)
                .toList();
        if (!writes.isEmpty()) {
            ending += writes.size();
            log.accept(term, writes);
        }
    }

    private PendingWrite expire(Lessor.Expiry expiry) {
        LeaseCommand command = new LeaseCommand(expiry.lease().id(), 0, expiry.recordedMillis());
        return write(CommandType.LEASE_EXPIRE, command, result -> ended(expiry.lease(), result));
    }

    private void ended(Lease lease, Result result) {
        ending--;
        if (result instanceof Result.Failed(ApiError error)) {
            if (error != ApiError.LEASE_NOT_FOUND) { // revoked or renewed meanwhile
                restsUntilNanos = nanoTime.getAsLong() + REST_NANOS;
            }
            lessor.expireAgain(lease);
        } else {
            expired.increment();
        }
        if (ending == 0) {
            endExpired();
        }
    }

    private PendingWrite write(CommandType type, LeaseCommand command, Consumer<Result> then) {
        return PendingWrite.of(type, command.encode(), ticker, then);
    }
}
