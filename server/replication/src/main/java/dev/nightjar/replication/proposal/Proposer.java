/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.replication.proposal.LeaderAppender.LeaderProposal;
import dev.nightjar.replication.proposal.ProposalBatch.ProposalClass;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.lease.Lessor;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Consumer;

/**
 * The entry point for all writes to the Raft log. Thread-safe.
 *
 * <ol>
 *   <li>A {@link ProposalBatcher} queues the write and combines it with others into one log entry.
 *   <li>The {@link ProposalRouter} sends the entry to the leader, and again to the next leader if necessary.
 *   <li>On the leader, the {@link LeaderAppender} adds the times and hands the entry to JRaft.
 *   <li>When this member applies the entry, {@link PendingProposals} completes its writes.
 * </ol>
 */
public final class Proposer {
    private final Map<ProposalClass, ProposalBatcher> batchers = new EnumMap<>(ProposalClass.class);
    private final PendingProposals pending;
    private final ProposalRouter router;
    private final LeaderAppender appender;
    private final Timeouts timeouts;
    private final SpaceGuard spaceGuard;

    /** The election timeout, and how long a request may wait for Raft. */
    public record Timeouts(Duration election, Duration request) {}

    /** Restricts writes while the disk is full or nearly full. Thread-safe. */
    public interface SpaceGuard {
        /** Returns how many bytes of entries may be in flight without overflowing the disk. */
        long maxBytesInFlight();

        /** Returns whether a write that is already queued must be kept out of the log. */
        boolean shouldReject(PendingWrite write);

        /** Calls back on the event loop with the client's error for a rejected write, after raising any alarm. */
        void onRejected(Executor eventLoop, Consumer<ApiError> callback);
    }

    /**
     * Creates the proposer and starts to accept entries that other members forward.
     *
     * @param callbackExecutor runs failure callbacks
     * @param maxBytesInFlight the limit on data writes that are in flight
     */
    public Proposer(
            PendingProposals pending,
            Consensus consensus,
            Lessor lessor,
            ClusterClock clock,
            PeerNetwork network,
            Executor callbackExecutor,
            ScheduledExecutorService ticker,
            Timeouts timeouts,
            long maxBytesInFlight,
            SpaceGuard spaceGuard) {
        this.timeouts = timeouts;
        this.spaceGuard = spaceGuard;
        this.appender = new LeaderAppender(consensus, lessor, clock, callbackExecutor);
        this.pending = pending;
        this.router = new ProposalRouter(pending, consensus, appender, network, System::nanoTime, timeouts.request());

        for (ProposalClass proposalClass : ProposalClass.values()) {
            long maxBytes = proposalClass.maxBytesInFlight(maxBytesInFlight);
            batchers.put(
                    proposalClass,
                    new ProposalBatcher(
                            pending,
                            router::propose,
                            System::nanoTime,
                            ticker,
                            spaceGuard,
                            maxBytes,
                            timeouts.election()));
        }
        network.serve(PeerChannel.WRITES, (from, request) -> router.onForwarded(from, request, false));
        network.serve(PeerChannel.URGENT, (from, request) -> router.onForwarded(from, request, true));
    }

    /** Queues a write. Must be called on the write's event loop; a rejection is reported as the write's result. */
    public void submit(PendingWrite write) {
        Objects.requireNonNull(batchers.get(ProposalClass.of(write.type()))).submit(write);
    }

    /** Like {@link #submit}, but a rejection for a full disk goes through {@link SpaceGuard#onRejected}. */
    public void submitForClient(PendingWrite write) {
        write.setSpaceGuard(spaceGuard);
        submit(write);
    }

    /**
     * Proposes writes that are valid only in the term in which this member decided them as leader. They form one entry,
     * which is appended in that term or fails; it is never queued, forwarded or retried.
     *
     * <p>There is no timeout: the writes complete when they are applied or when this member loses leadership. Callers
     * must limit how many they have in flight.
     */
    public void submitAsLeader(long term, List<PendingWrite> writes) {
        if (writes.stream().anyMatch(spaceGuard::shouldReject)) {
            PendingWrite.failAll(writes, ApiError.NO_SPACE);
        } else {
            appender.append(PendingWrite.encodeEntry(pending.nextOrigin(), writes), term, new LeaderProposal(writes));
        }
    }

    /** Returns the number of writes that are queued or in flight. */
    public int pendingWrites() {
        return batchers.values().stream()
                .mapToInt(ProposalBatcher::pendingWrites)
                .sum();
    }

    /** Resends entries after a change of leader. Called periodically on the ticker. */
    public void retryPending() {
        router.retryPending();
    }

    /** Fails the writes that have exceeded the request timeout. Called periodically on the ticker. */
    public void expirePending() {
        router.expire();
        batchers.values().forEach(batcher -> batcher.expire(timeouts.request().toNanos()));
    }

    /** Fails queued and future writes. Entries in flight may still be applied. */
    public void stopAccepting() {
        batchers.values().forEach(ProposalBatcher::close);
    }

    /** Fails all writes, including those in flight. */
    public void close() {
        stopAccepting();
        router.close();
    }
}
