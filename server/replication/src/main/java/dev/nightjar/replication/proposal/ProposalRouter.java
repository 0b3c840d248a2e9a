/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerException;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.replication.proposal.ProposalBatch.State;
import dev.nightjar.replication.proposal.ProposalBatch.State.Kind;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandCodec;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;

/**
 * Sends this member's entries to the leader, and resends those that were lost in a change of leader. On the leader it
 * also accepts the entries that other members forward. Thread-safe.
 *
 * <pre>
 *           a leader is known          applied on this member
 *   UNSENT ───────────────────► SENT ─────────────────────────► APPLIED
 *    ▲ ▲                        │  │                               ▲
 *    │ └──── not appended ──────┘  │ no further response           │
 *    │                             ▼                               │
 *    └── barrier in a later term ─ IN_DOUBT or SENT ───────────────┘
 * </pre>
 *
 * <p><b>No entry is applied twice.</b> A leader rejects an entry that was meant for another term, so an entry sent in
 * term T is in the log with term T or not at all. It is resent only after this member has seen a leader of a later
 * term, and a read barrier that started after that has passed. A majority has voted in the later term, so only a leader
 * of at least that term can confirm the barrier, and only after committing an entry of its own term. Everything up to
 * that entry has then been applied here. Terms never decrease along the log, so the entry of term T cannot follow it;
 * had it come earlier, {@link PendingProposals#claim} would have completed it.
 */
final class ProposalRouter {
    // A forwarding request is the expected term (8 bytes) followed by the entry. The response is one of these bytes.
    // It carries no results, because the sender computes them when it applies the entry.
    private static final byte COMMITTED = 0;
    private static final byte NOT_APPENDED = 1;
    private static final byte OUTCOME_UNKNOWN = 2;

    private final PendingProposals proposals;
    private final Consensus consensus;
    private final LeaderAppender appender;
    private final PeerNetwork network;
    private final LongSupplier nanoTime;
    private final Duration timeout;
    private volatile boolean barrierInFlight;
    private volatile boolean closed;

    ProposalRouter(
            PendingProposals proposals,
            Consensus consensus,
            LeaderAppender appender,
            PeerNetwork network,
            LongSupplier nanoTime,
            Duration timeout) {
        this.proposals = proposals;
        this.consensus = consensus;
        this.appender = appender;
        this.network = network;
        this.nanoTime = nanoTime;
        this.timeout = timeout;
    }

    /** Sends an entry. If there is no leader, it waits for {@link #retryPending}. */
    void propose(ProposalBatch batch) {
        send(batch);
        if (closed) {
            batch.abandon(ApiError.STOPPED);
        }
    }

    /** Validates an entry that another member has forwarded, and appends it if this member leads in the given term. */
    CompletableFuture<ByteBuffer> onForwarded(MemberId from, ByteBuffer request, boolean urgent) {
        try {
            long term = request.getLong();
            if (CommandCodec.originOf(request).member() != from.value()) {
                throw new IllegalArgumentException("member " + from + " forwarded an entry of another member");
            }
            CommandCodec.check(request);
            ForwardedProposal proposal = new ForwardedProposal(urgent, new CompletableFuture<>());
            appender.append(request, term, proposal);
            return proposal.response();
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Sends the entries that wait for a leader, and starts the barrier for resending those of earlier terms. */
    void retryPending() {
        ConsensusStatus status = consensus.status();
        if (status.leader() == null) {
            return;
        }
        boolean needsBarrier = false;
        for (ProposalBatch batch : proposals.batches()) {
            if (batch.state().kind() == Kind.UNSENT) {
                send(batch);
            } else {
                needsBarrier |= isSentBefore(batch.state(), status.term());
            }
        }
        if (needsBarrier && !barrierInFlight) {
            barrierInFlight = true;
            Supervisor.observe(consensus.readBarrier(timeout).whenComplete((_, failure) -> {
                if (failure == null) {
                    resendBefore(status.term());
                }
                barrierInFlight = false;
            }));
        }
    }

    private static boolean isSentBefore(State state, long term) {
        return state.isPossiblyInLog() && state.term() < term;
    }

    private void resendBefore(long term) {
        for (ProposalBatch batch : proposals.batches()) {
            State state = batch.state();
            if (isSentBefore(state, term) && batch.transition(state, State.UNSENT)) {
                send(batch);
            }
        }
    }

    private void send(ProposalBatch batch) {
        ConsensusStatus status = consensus.status();
        MemberId leader = status.leader();
        State sent = new State(Kind.SENT, status.term());
        if (leader == null || !batch.transition(State.UNSENT, sent)) {
            return;
        }
        if (status.isLeader()) {
            appender.append(
                    PendingWrite.encodeEntry(batch.origin(), batch.writes()),
                    sent.term(),
                    new LocalProposal(batch, sent));
        } else {
            forward(batch, sent, leader);
        }
    }

    private void forward(ProposalBatch batch, State sent, MemberId leader) {
        PeerChannel channel = batch.isUrgent() ? PeerChannel.URGENT : PeerChannel.WRITES;
        Supervisor.observe(network.send(
                        leader,
                        channel,
                        encodeRequest(sent.term(), PendingWrite.encodeEntry(batch.origin(), batch.writes())),
                        timeout)
                .whenComplete((response, failure) -> {
                    boolean neverSent = PeerException.reasonOf(failure) == PeerException.Reason.UNREACHABLE;
                    if (neverSent || (response != null && response.get(response.position()) == NOT_APPENDED)) {
                        markUnsent(batch, sent);
                    } else {
                        markInDoubt(batch, sent); // also if it is committed: it completes only when it is applied here
                    }
                }));
    }

    static ByteBuffer encodeRequest(long term, ByteBuffer entry) {
        return ByteBuffer.allocate(Long.BYTES + entry.remaining())
                .putLong(term)
                .put(entry)
                .flip();
    }

    /** The batch stays in the congestion window until it is retried, which exerts backpressure on the queue. */
    private static void markUnsent(ProposalBatch batch, State sent) {
        var _ = batch.transition(sent, State.UNSENT);
    }

    private static void markInDoubt(ProposalBatch batch, State sent) {
        if (batch.transition(sent, new State(Kind.IN_DOUBT, sent.term()))) {
            batch.leaveWindow();
        }
    }

    /**
     * Fails the writes that have timed out; they may still be applied. A batch that awaits a response stays in the
     * congestion window, so that a stalled log receives no further entries.
     */
    void expire() {
        long nowNanos = nanoTime.getAsLong();
        for (ProposalBatch batch : proposals.batches()) {
            if (nowNanos - batch.proposedNanos() > timeout.toNanos()) {
                State state = batch.state();
                ApiError error = timeoutError(batch, state);
                switch (state.kind()) {
                    case UNSENT, IN_DOUBT -> batch.abandon(state, error);
                    case SENT, APPLIED -> batch.fail(error);
                    case ABANDONED -> {}
                }
            }
        }
    }

    /** Returns the error that names the likely cause, like etcd's {@code parseProposeCtxErr}. */
    private ApiError timeoutError(ProposalBatch batch, State state) {
        ConsensusStatus status = consensus.status();
        MemberId leader = status.leader();
        if (leader == null || status.isLeader()) {
            return ApiError.TIMEOUT;
        }
        if (isSentBefore(state, status.term())) {
            return ApiError.TIMEOUT_LEADER_FAILED;
        }
        long connectedNanos = network.connectedSinceNanos(leader);
        return connectedNanos == 0 || connectedNanos - batch.proposedNanos() > 0
                ? ApiError.TIMEOUT_CONNECTION_LOST
                : ApiError.TIMEOUT;
    }

    /** Fails pending and future entries with {@link ApiError#STOPPED}. */
    void close() {
        closed = true;
        proposals.batches().forEach(batch -> batch.abandon(ApiError.STOPPED));
    }

    /** One attempt to append an entry of this member to its own log. */
    private record LocalProposal(ProposalBatch batch, State sent) implements Proposal {
        @Override
        public boolean isUrgent() {
            return batch.isUrgent();
        }

        @Override
        public void onFailure(ProposalFailure failure) {
            switch (failure) {
                case NOT_LEADER, OVERLOADED -> markUnsent(batch, sent);
                case LEADERSHIP_LOST -> markInDoubt(batch, sent);
                case STOPPED -> batch.abandon(sent, ApiError.STOPPED);
            }
        }
    }

    /** An entry that this member appends on behalf of another. */
    record ForwardedProposal(boolean isUrgent, CompletableFuture<ByteBuffer> response) implements Proposal {
        void onCommitted() {
            respond(COMMITTED);
        }

        @Override
        public void onFailure(ProposalFailure failure) {
            respond(
                    switch (failure) {
                        case NOT_LEADER, OVERLOADED -> NOT_APPENDED;
                        case LEADERSHIP_LOST, STOPPED -> OUTCOME_UNKNOWN;
                    });
        }

        private void respond(byte outcome) {
            response.complete(ByteBuffer.wrap(new byte[] {outcome}));
        }
    }
}
