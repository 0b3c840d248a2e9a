/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandCodec;
import dev.nightjar.core.apply.LeaseTimestamps;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.server.node.proposal.Proposer.Clocks;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Appends entries to this member's log while it is the leader, after setting their time and stamping their lease
 * commands with the lease clock. Every entry passes through here, whichever member proposed it; {@link Lessor} explains why. Thread-safe.
 *
 * <p>Entries with lease commands are stamped and appended one at a time, so the timestamps of a term are in log order.
 * The thread that finds the queue empty drains it, because a lock could deadlock with JRaft's.
 */
final class LeaderAppender {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderAppender.class);

    private final Consensus consensus;
    private final Clocks clocks;
    private final Executor callbackExecutor;
    private final Queue<Runnable> queue = new ConcurrentLinkedQueue<>();
    private final AtomicInteger queued = new AtomicInteger();

    /** The writes of {@link Proposer#submitAsLeader}. JRaft passes this object back when it applies their entry. */
    record LeaderProposal(List<PendingWrite> writes) implements Proposal {
        @Override
        public boolean isUrgent() {
            return true;
        }

        @Override
        public void onFailure(ProposalFailure failure) {
            ApiError error = switch (failure) {
                case NOT_LEADER -> ApiError.NOT_LEADER;
                case OVERLOADED -> ApiError.TOO_MANY_REQUESTS;
                case LEADERSHIP_LOST -> ApiError.TIMEOUT_LEADER_FAILED;
                case STOPPED -> ApiError.STOPPED;
            };
            PendingWrite.failAll(writes, error);
        }
    }

    LeaderAppender(Consensus consensus, Clocks clocks, Executor callbackExecutor) {
        this.consensus = consensus;
        this.clocks = clocks;
        this.callbackExecutor = callbackExecutor;
    }

    /** Appends an entry, which it may modify, with the contract of {@link Consensus#propose}. */
    void append(ByteBuffer proposed, long term, Proposal proposal) {
        ByteBuffer entry = CommandCodec.withTime(proposed, clocks.wall().millis());
        LeaseTimestamps timestamps = new LeaseTimestamps(entry);
        if (timestamps.isEmpty()) {
            consensus.propose(entry, term, proposal);
            return;
        }
        queue.add(() -> stampAndAppend(timestamps, term, proposal));
        if (queued.getAndIncrement() == 0) {
            do {
                queue.remove().run();
            } while (queued.decrementAndGet() > 0);
        }
    }

    private void stampAndAppend(LeaseTimestamps timestamps, long term, Proposal proposal) {
        long millis = clocks.lease().applyAsLong(term);
        if (millis == Lessor.NO_TIME) {
            reject(proposal);
            return;
        }
        try {
            consensus.propose(timestamps.stamp(millis), term, proposal);
        } catch (RuntimeException e) { // an oversized entry from a peer must not stop the queue
            LOG.atWarn().setCause(e).log("failed to propose an entry");
            reject(proposal);
        }
    }

    /** Calls back on another thread, as {@link Consensus} does, so that the callback cannot delay the queue. */
    private void reject(Proposal proposal) {
        callbackExecutor.execute(() -> proposal.onFailure(ProposalFailure.NOT_LEADER));
    }
}
