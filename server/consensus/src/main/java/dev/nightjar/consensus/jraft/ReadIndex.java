/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import dev.nightjar.consensus.MemberId;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds the log index that a linearizable read must wait for, as in section 6.4 of Ongaro's thesis. Deterministic, and
 * without threads, clocks or I/O. Not thread-safe and not reentrant.
 *
 * <p>A follower or learner asks the leader. The leader, in term T:
 *
 * <ol>
 *   <li>waits until it has committed an entry of T, and then notes its commit index and its latest configuration;
 *   <li>learns from a majority of that configuration, and of both halves of a joint one, that their terms were at most
 *       T at some time after the read began. The leader and the requester count only where they are voters.
 * </ol>
 *
 * <p>By the first step, the index covers everything that leaders up to T had committed when the read began. It remains
 * to show that no later leader had been elected by then. Take the first one. Its log has every entry that is committed in
 * T and none of a later term, and a leader appends a configuration only after the previous one is committed. So it was
 * elected under the noted configuration or an adjacent one, and the quorums of those intersect. Some member has thus
 * both voted in the later term and reported at most T. A vote is durable and raises the term for good, so the report came
 * first, and the election ended after the read began.
 *
 * <p>Reads are numbered in order of arrival. A request to a peer stands for all reads up to the latest, and one request
 * to each peer is in flight, so that the reads that arrive meanwhile share the next. Requests may be lost, repeated and
 * reordered; {@link #retry} replaces those without a response.
 */
final class ReadIndex {
    /** The result if this member knows no leader, or the one that it has asked cannot serve the read. */
    static final long NO_LEADER = -1;

    /**
     * What a member knows about Raft at one time.
     *
     * @param term at least every term in which the member has voted
     * @param leader may be outdated; null if unknown
     * @param committedInTerm whether the member is the leader of {@code term} and has committed an entry of it
     * @param oldVoters empty unless the configuration is joint
     */
    record State(
            long term,
            @Nullable MemberId leader,
            boolean committedInTerm,
            long commitIndex,
            Set<MemberId> voters,
            Set<MemberId> oldVoters) {}

    /** Sends requests. The sequence number is not sent, but passed back to this instance with the response. */
    interface Peers {
        /** Asks a voter for its term on behalf of the leader of {@code term}; see {@link #onTerm}. */
        void requestTerm(MemberId voter, long term, long sequence);

        /** Passes {@code term} to the leader's {@link #onRequest}; see {@link #onIndex}. */
        void requestIndex(MemberId leader, long term, long sequence);
    }

    private static final class Read {
        final long sequence;
        final MemberId requester;
        final long requesterTerm;
        final CompletableFuture<Long> index;

        /** The leader's state after the first step. */
        @Nullable
        State noted;

        Read(long sequence, MemberId requester, long requesterTerm, CompletableFuture<Long> index) {
            this.sequence = sequence;
            this.requester = requester;
            this.requesterTerm = requesterTerm;
            this.index = index;
        }
    }

    /** A voter's term at some time after the reads up to {@code sequence} began. */
    private record Report(long sequence, long term) {}

    private final MemberId self;
    private final Supplier<State> raft;
    private final Peers peers;
    private final ArrayDeque<Read> reads = new ArrayDeque<>();
    private final Map<MemberId, Report> reports = new HashMap<>();

    /** The sequence number of the request in flight to each peer. */
    private final Map<MemberId, Long> inFlight = new HashMap<>();

    private long lastSequence;
    private long lastForwarded;

    ReadIndex(MemberId self, Supplier<State> raft, Peers peers) {
        this.self = self;
        this.raft = raft;
        this.peers = peers;
    }

    /**
     * Adds a read, which is forwarded to the leader only if it is this member's own.
     *
     * @param requesterTerm at least the requester's term at some time after the read began
     * @param index receives the index or {@link #NO_LEADER}; the caller may complete it to abandon the read
     */
    void onRequest(MemberId requester, long requesterTerm, CompletableFuture<Long> index) {
        reads.add(new Read(++lastSequence, requester, requesterTerm, index));
        advance();
    }

    void onTerm(MemberId voter, long sequence, long term) {
        inFlight.remove(voter, sequence);
        reports.merge(voter, new Report(sequence, term), (old, latest) -> old.sequence > sequence ? old : latest);
        advance();
    }

    /** @param index {@link #NO_LEADER} if the request has failed */
    void onIndex(MemberId leader, long sequence, long index) {
        inFlight.remove(leader, sequence);
        while (!reads.isEmpty() && reads.getFirst().sequence <= sequence) {
            reads.removeFirst().index.complete(index);
        }
        advance();
    }

    /**
     * Continues with the current state, and repeats the requests in flight, whose responses still count. Must be called
     * periodically while reads are pending.
     */
    void retry() {
        inFlight.clear();
        reads.forEach(read -> read.noted = null); // the noted term or configuration may no longer have a quorum
        advance();
    }

    boolean hasPendingReads() {
        return !reads.isEmpty();
    }

    private void advance() {
        if (reads.isEmpty()) {
            return;
        }
        State state = raft.get();
        reads.removeIf(read -> read.index.isDone() || tryComplete(read, state));
        if (reads.isEmpty()) {
            reports.clear();
            return;
        }
        long sequence = reads.getLast().sequence;
        MemberId leader = state.leader;
        if (leader != null && !leader.equals(self)) {
            if (inFlight.putIfAbsent(leader, sequence) == null) {
                lastForwarded = sequence;
                peers.requestIndex(leader, state.term, sequence);
            }
        } else if (state.committedInTerm) {
            requestTerms(state.voters, state.term, sequence);
            requestTerms(state.oldVoters, state.term, sequence);
        }
    }

    private void requestTerms(Set<MemberId> voters, long term, long sequence) {
        for (MemberId voter : voters) {
            Report report = reports.get(voter);
            boolean needed = !voter.equals(self) && (report == null || report.sequence < sequence);
            if (needed && inFlight.putIfAbsent(voter, sequence) == null) {
                peers.requestTerm(voter, term, sequence);
            }
        }
    }

    private boolean tryComplete(Read read, State state) {
        if (!self.equals(state.leader)) {
            // A read that has been forwarded outlasts an election, and then goes to the new leader.
            boolean waits = read.requester.equals(self) && (state.leader != null || read.sequence <= lastForwarded);
            return !waits && read.index.complete(NO_LEADER);
        }
        if (read.noted == null && state.committedInTerm) {
            read.noted = state;
        }
        State noted = read.noted;
        return noted != null
                && isConfirmed(read, noted.voters, noted.term)
                && (noted.oldVoters.isEmpty() || isConfirmed(read, noted.oldVoters, noted.term))
                && read.index.complete(noted.commitIndex);
    }

    private boolean isConfirmed(Read read, Set<MemberId> voters, long term) {
        int confirmations = 0;
        for (MemberId voter : voters) {
            Report report = reports.get(voter);
            if (voter.equals(self)
                    || (voter.equals(read.requester) && read.requesterTerm <= term)
                    || (report != null && report.sequence >= read.sequence && report.term <= term)) {
                confirmations++;
            }
        }
        return confirmations > voters.size() / 2;
    }
}
