/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandCodec;
import dev.nightjar.state.apply.LeaseEntry;
import dev.nightjar.state.lease.Lessor;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Appends entries to this member's log while it is the leader, after setting their time and announcing their lease
 * commands to the lessor. Every entry passes through here, whichever member proposed it; {@link Lessor} explains why. Thread-safe.
 *
 * <p>Entries with lease commands are stamped and appended one at a time, so the timestamps of a term are in log order.
 * The thread that finds the queue empty drains it, because a lock could deadlock with JRaft's.
 */
final class LeaderAppender {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderAppender.class);

    private final Consensus consensus;
    private final Lessor lessor;
    private final ClusterClock clock;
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

    /**
     * The proposal of an entry with lease commands.
     *
     * @param endAppend must run once the entry has been applied and published
     */
    record LeaseProposal(Proposal delegate, Runnable endAppend) implements Proposal {
        @Override
        public boolean isUrgent() {
            return delegate.isUrgent();
        }

        @Override
        public void onFailure(ProposalFailure failure) {
            if (failure == ProposalFailure.NOT_LEADER || failure == ProposalFailure.OVERLOADED) {
                endAppend.run(); // otherwise the entry may be committed, and counts for what is left of the term
            }
            delegate.onFailure(failure);
        }
    }

    LeaderAppender(Consensus consensus, Lessor lessor, ClusterClock clock, Executor callbackExecutor) {
        this.consensus = consensus;
        this.lessor = lessor;
        this.clock = clock;
        this.callbackExecutor = callbackExecutor;
    }

    /** Appends an entry, which it may modify, with the contract of {@link Consensus#propose}. */
    void append(ByteBuffer proposed, long term, Proposal proposal) {
        ByteBuffer entry = CommandCodec.withTime(proposed, clock.millis());
        LeaseEntry commands = new LeaseEntry(entry);
        if (commands.isEmpty()) {
            consensus.propose(entry, term, proposal);
            return;
        }
        queue.add(() -> stampAndAppend(commands, term, proposal));
        if (queued.getAndIncrement() == 0) {
            do {
                queue.remove().run();
            } while (queued.decrementAndGet() > 0);
        }
    }

    private void stampAndAppend(LeaseEntry commands, long term, Proposal proposal) {
        Lessor.Changes changes = commands.changes();
        long millis = lessor.beginAppend(term, changes);
        if (millis == Lessor.NO_TIME) {
            reject(proposal);
            return;
        }
        Proposal tracked = new LeaseProposal(proposal, () -> lessor.endAppend(term, changes));
        try {
            consensus.propose(commands.stamp(millis), term, tracked);
        } catch (RuntimeException e) { // an oversized entry from a peer must not stop the queue
            LOG.atWarn().setCause(e).log("failed to propose an entry");
            reject(tracked);
        }
    }

    /** Calls back on another thread, as {@link Consensus} does, so that the callback cannot delay the queue. */
    private void reject(Proposal proposal) {
        callbackExecutor.execute(() -> proposal.onFailure(ProposalFailure.NOT_LEADER));
    }
}
