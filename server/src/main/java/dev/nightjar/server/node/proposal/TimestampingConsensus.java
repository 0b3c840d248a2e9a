/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.consensus.Activity;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Membership;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.core.apply.LeaseTimestamps;
import dev.nightjar.core.lease.Lessor;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the leader's lease clock into the lease commands of every entry that is proposed, whichever member it comes
 * from. {@link Lessor} explains why. Thread-safe.
 *
 * <p>Such entries are stamped and proposed one at a time, so a term's timestamps are in log order. The thread that
 * finds the queue empty drains it; a lock could deadlock with JRaft's.
 */
public final class TimestampingConsensus implements Consensus {
    private static final Logger LOG = LoggerFactory.getLogger(TimestampingConsensus.class);

    private final Consensus delegate;
    private final Lessor lessor;
    private final Executor executor;
    private final Queue<Runnable> queue = new ConcurrentLinkedQueue<>();
    private final AtomicInteger queued = new AtomicInteger();

    public TimestampingConsensus(Consensus delegate, Lessor lessor, Executor executor) {
        this.executor = executor;
        this.delegate = delegate;
        this.lessor = lessor;
    }

    @Override
    public void propose(ByteBuffer command, long term, Proposal proposal) {
        LeaseTimestamps timestamps = new LeaseTimestamps(command);
        if (timestamps.isEmpty()) {
            delegate.propose(command, term, proposal);
            return;
        }
        queue.add(() -> stampAndPropose(timestamps, term, proposal));
        if (queued.getAndIncrement() == 0) {
            do {
                queue.remove().run();
            } while (queued.decrementAndGet() > 0);
        }
    }

    private void stampAndPropose(LeaseTimestamps timestamps, long term, Proposal proposal) {
        long millis = lessor.timestamp(term);
        if (millis == Lessor.NO_TIME) {
            refuse(proposal);
            return;
        }
        try {
            delegate.propose(timestamps.stamp(millis, proposal instanceof LeaderProposals.Entry), term, proposal);
        } catch (RuntimeException e) { // an oversized entry from a peer must not stop the queue
            LOG.atWarn().setCause(e).log("could not propose an entry");
            refuse(proposal);
        }
    }

    /** On another thread, as the delegate does it, so that the callback cannot hold up the queue. */
    private void refuse(Proposal proposal) {
        executor.execute(() -> proposal.failed(ProposalFailure.NOT_LEADER));
    }

    @Override
    public CompletableFuture<Long> readBarrier(Duration limit) {
        return delegate.readBarrier(limit);
    }

    @Override
    public ConsensusStatus status() {
        return delegate.status();
    }

    @Override
    public CompletableFuture<Void> transferLeadership(MemberId target) {
        return delegate.transferLeadership(target);
    }

    @Override
    public CompletableFuture<Long> snapshot() {
        return delegate.snapshot();
    }

    @Override
    public List<Activity> activities() {
        return delegate.activities();
    }

    @Override
    public void setEligible(boolean eligible) {
        delegate.setEligible(eligible);
    }

    @Override
    public Membership membership() {
        return delegate.membership();
    }

    @Override
    public void close() {
        delegate.close();
    }
}
