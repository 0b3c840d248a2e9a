/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.core.ApiError;
import dev.nightjar.server.node.proposal.ProposalBatch.Stage;
import dev.nightjar.server.node.proposal.ProposalBatch.Stage.Kind;
import dev.nightjar.server.peer.PeerException;
import dev.nightjar.server.peer.PeerLane;
import dev.nightjar.server.peer.PeerNetwork;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Brings this member's entries into the log of whoever leads, and again into that of the next leader if they were lost
 * with the last one. Any thread; {@link #tick} is for the ticker.
 *
 * <pre>
 *          a leader is known            the log hands it over here
 *   HERE ─────────────────────► SENT ──────────────────────────────► APPLIED
 *    ▲ ▲                       │    │                                   ▲
 *    │ └─ it was not written ──┘    │ nobody can tell                   │
 *    │                              ▼                                   │
 *    └── a later leader's       OPEN or SENT ───────────────────────────┘
 *        barrier has passed
 * </pre>
 *
 * <p><b>No entry is applied twice</b>, though it may be sent often. Leaders refuse what was meant for another term, so
 * an entry that was sent in term 5 is in the log with term 5 or not at all. It is sent again only after
 *
 * <ol>
 *   <li>this member has heard of a leader of a later term, say 7: a majority has voted in term 7;
 *   <li>a read barrier that began after that has passed: its leader had a majority's word that there is no later one,
 *       which none of a term before 7 can have had, and had committed an entry of its own term. All that is committed
 *       up to that entry is applied here.
 * </ol> Terms never fall along a log. So behind that entry there can be none of term 5 for ever, and if there were one
 * before it, it would have been applied here: {@link OwnEntries#applied} would have ended its way.
 */
public final class ProposalRouter {
    private final OwnEntries entries;
    private final Consensus consensus;
    private final PeerNetwork network;
    private final LongSupplier nanoClock;
    private final Duration timeout;

    /** Whether a read barrier for entries of earlier terms is under way. */
    private volatile boolean settling;

    private volatile boolean closed;

    /** @param timeout how long a write may wait */
    public ProposalRouter(
            OwnEntries entries, Consensus consensus, PeerNetwork network, LongSupplier nanoClock, Duration timeout) {
        this.entries = entries;
        this.consensus = consensus;
        this.network = network;
        this.nanoClock = nanoClock;
        this.timeout = timeout;
    }

    /** Takes an entry, which waits if there is no leader. */
    public void propose(ProposalBatch batch) {
        send(batch);
        if (closed) {
            giveUp(batch, ApiError.STOPPED);
        }
    }

    /** Puts an entry of another member into the log, if this one leads in the term that the other one believes in. */
    public CompletableFuture<ByteBuffer> forwarded(MemberId from, ByteBuffer request) {
        return forwarded(from, request, false);
    }

    /** The same for an entry of an {@linkplain ProposalClass#isUrgent urgent} class. */
    public CompletableFuture<ByteBuffer> forwardedUrgent(MemberId from, ByteBuffer request) {
        return forwarded(from, request, true);
    }

    private CompletableFuture<ByteBuffer> forwarded(MemberId from, ByteBuffer request, boolean urgent) {
        try {
            long term = ForwardedEntry.takeTerm(from, request);
            ForwardedEntry entry = new ForwardedEntry(urgent);
            consensus.propose(request, term, entry);
            return entry.answer();
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e); // it is no entry
        }
    }

    /** Sends what waits for a leader, and sees to what was sent to an earlier one; several times a second. */
    public void tick() {
        ConsensusStatus status = consensus.status();
        if (status.leader() == null) {
            return;
        }
        boolean anyEarlier = false;
        for (ProposalBatch batch : entries.all()) {
            if (batch.stage().kind() == Kind.HERE) {
                send(batch);
            } else {
                anyEarlier |= isEarlier(batch.stage(), status.term());
            }
        }
        if (anyEarlier && !settling) {
            settling = true;
            var _ = consensus.readBarrier(timeout).whenComplete((_, failure) -> {
                if (failure == null) {
                    sendAgain(status.term());
                }
                settling = false;
            });
        }
    }

    private static boolean isEarlier(Stage stage, long term) {
        return stage.mayBeInLog() && stage.term() < term;
    }

    /** What was sent before this term and has not been applied by now never will be. */
    private void sendAgain(long term) {
        for (ProposalBatch batch : entries.all()) {
            Stage stage = batch.stage();
            if (isEarlier(stage, term) && batch.move(stage, Stage.HERE)) {
                send(batch);
            }
        }
    }

    private void send(ProposalBatch batch) {
        ConsensusStatus status = consensus.status();
        MemberId leader = status.leader();
        Stage sent = new Stage(Kind.SENT, status.term());
        if (leader == null || !batch.move(Stage.HERE, sent)) {
            return;
        }
        if (status.leading()) {
            consensus.propose(
                    batch.encode(), sent.term(), new LocalProposal(batch.isUrgent(), why -> failed(batch, sent, why)));
        } else {
            forward(batch, sent, leader, batch.isUrgent() ? PeerLane.URGENT : PeerLane.WRITES);
        }
    }

    private record LocalProposal(boolean isUrgent, Consumer<ProposalFailure> onFailure) implements Proposal {
        @Override
        public void failed(ProposalFailure failure) {
            onFailure.accept(failure);
        }
    }

    private void forward(ProposalBatch batch, Stage sent, MemberId leader, PeerLane lane) {
        ByteBuffer request = ForwardedEntry.request(sent.term(), batch.encode());
        var _ = network.send(leader, lane, request, timeout).whenComplete((answer, failure) -> {
            if (lane == PeerLane.URGENT && answer == null && !hasLeft(failure)) {
                // A leader of an earlier version does not serve this lane. The request was never sent.
                forward(batch, sent, leader, PeerLane.WRITES);
            } else {
                answered(batch, sent, answer, failure);
            }
        });
    }

    private void answered(ProposalBatch batch, Stage sent, @Nullable ByteBuffer answer, @Nullable Throwable failure) {
        if (answer == null) {
            failed(batch, sent, hasLeft(failure) ? ProposalFailure.LEADERSHIP_LOST : ProposalFailure.NOT_LEADER);
            return;
        }
        ProposalFailure told = ForwardedEntry.failure(answer);
        if (told == null) {
            open(batch, sent); // the log will hand it over, and nobody has more to tell
        } else {
            failed(batch, sent, told);
        }
    }

    /** Whether a request may have arrived: certainly not only if the network says so. */
    private static boolean hasLeft(@Nullable Throwable failure) {
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
        return !(cause instanceof PeerException e && e.reason() == PeerException.Reason.UNREACHABLE);
    }

    private void failed(ProposalBatch batch, Stage sent, ProposalFailure failure) {
        switch (failure) {
            case NOT_LEADER, OVERLOADED -> {
                var _ = batch.move(
                        sent, Stage.HERE); // for the next tick: it keeps its place, so the queue fills meanwhile
            }
            case LEADERSHIP_LOST -> open(batch, sent);
            case STOPPED -> batch.giveUp(sent, ApiError.STOPPED);
        }
    }

    private static void open(ProposalBatch batch, Stage sent) {
        if (batch.move(sent, new Stage(Kind.OPEN, sent.term()))) {
            batch.release();
        }
    }

    private static void giveUp(ProposalBatch batch, ApiError error) {
        if (batch.finish(Stage.GIVEN_UP)) {
            batch.fail(error);
            batch.end();
        }
    }

    /**
     * Answers the writes that wait for too long. They may still be applied. An entry of which somebody will tell stays
     * until then, so that a log that stands still is not filled further.
     */
    public void expire() {
        long now = nanoClock.getAsLong();
        for (ProposalBatch batch : entries.all()) {
            if (now - batch.proposedNanos() > timeout.toNanos()) {
                Stage stage = batch.stage();
                ApiError error = reason(batch, stage);
                switch (stage.kind()) {
                    case HERE, OPEN -> batch.giveUp(stage, error);
                    case SENT, APPLIED -> batch.fail(error);
                    case GIVEN_UP -> {}
                }
            }
        }
    }

    /** Why an entry is not applied yet, as far as this member can tell. */
    private ApiError reason(ProposalBatch batch, Stage stage) {
        ConsensusStatus status = consensus.status();
        MemberId leader = status.leader();
        if (leader == null || status.leading()) {
            return ApiError.TIMEOUT;
        }
        if (isEarlier(stage, status.term())) {
            return ApiError.TIMEOUT_LEADER_FAILED;
        }
        long connected = network.connectedSinceNanos(leader);
        return connected == 0 || connected - batch.proposedNanos() > 0
                ? ApiError.TIMEOUT_CONNECTION_LOST
                : ApiError.TIMEOUT;
    }

    /** Nothing is applied here any more: whoever waits is told. */
    public void close() {
        closed = true;
        entries.all().forEach(batch -> giveUp(batch, ApiError.STOPPED));
    }
}
