/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A single-threaded model of a three-member Raft log, with terms, overwritten entries and stale leaders. It has no
 * clock and advances only in the steps that a test takes.
 */
final class LogModel {
    static final int SIZE = 3;
    private static final int MAJORITY = 2;

    private final List<Member> members;
    private final Consumer<Runnable> defer;

    /** @param defer receives the model's callbacks, which may be run at any later time */
    LogModel(Consumer<Runnable> defer) {
        this.defer = defer;
        this.members = IntStream.range(0, SIZE).mapToObj(Member::new).toList();
    }

    Member member(int number) {
        return members.get(number);
    }

    /** @param command null for the no-op that starts a term */
    record Entry(
            long term,
            @Nullable ByteBuffer command,
            @Nullable Proposal proposal) {}

    /** Receives committed entries. */
    interface EntryHandler {
        void apply(ByteBuffer command, @Nullable Proposal proposal);
    }

    private record Barrier(int index, CompletableFuture<Long> passed) {}

    /** One member's log and Raft state. */
    final class Member implements Consensus {
        private final int number;
        private final List<Entry> log = new ArrayList<>();
        private final List<Barrier> barriers = new ArrayList<>();
        private int[] matched = new int[SIZE];
        private long term;
        private boolean elected;
        private int termStartIndex;
        private @Nullable Member leader;
        private int committed;
        private int applied;

        Member(int number) {
            this.number = number;
        }

        MemberId id() {
            return new MemberId(number + 1);
        }

        private boolean isLeader() {
            return elected && applied > termStartIndex;
        }

        private long lastTerm() {
            return log.isEmpty() ? 0 : log.getLast().term;
        }

        /** Wins an election with the vote of one other member, unless this member's log is behind the voter's. */
        void campaign(Member voter) {
            boolean isBehind =
                    lastTerm() < voter.lastTerm() || (lastTerm() == voter.lastTerm() && log.size() < voter.log.size());
            if (voter == this || isBehind) {
                return;
            }
            long next = Math.max(term, voter.term) + 1;
            advanceTerm(next);
            voter.advanceTerm(next);
            elected = true;
            termStartIndex = log.size();
            log.add(new Entry(term, null, null));
            matched = new int[SIZE];
        }

        private void advanceTerm(long newTerm) {
            if (newTerm <= term) {
                return;
            }
            term = newTerm;
            leader = null;
            elected = false;
            for (int i = applied; i < log.size(); i++) {
                Entry entry = log.get(i);
                if (entry.proposal != null) {
                    log.set(i, new Entry(entry.term, entry.command, null));
                    defer.accept(() -> entry.proposal.onFailure(ProposalFailure.LEADERSHIP_LOST));
                }
            }
        }

        /** Sends a limited number of missing entries to a follower, if this member considers itself the leader. */
        void replicate(Member to, int maxEntries) {
            if (!elected || to == this) {
                return;
            }
            if (to.term > term) {
                advanceTerm(to.term);
                return;
            }
            to.advanceTerm(term);
            to.leader = this;
            int same = 0;
            while (same < Math.min(log.size(), to.log.size()) && log.get(same).term == to.log.get(same).term) {
                same++;
            }
            int end = same + Math.min(log.size() - same, maxEntries);
            if (end > same) {
                to.log.subList(same, to.log.size()).clear();
                log.subList(same, end).forEach(entry -> to.log.add(new Entry(entry.term, entry.command, null)));
            }
            matched[to.number] = end;
            if (end > committed && log.get(end - 1).term == term) {
                committed = end; // the follower and this member are a majority
            }
            to.committed = Math.max(to.committed, Math.min(committed, end));
        }

        /** Applies the next entry, if there is one. */
        void apply(EntryHandler handler) {
            if (applied < committed) {
                Entry entry = log.get(applied);
                if (entry.command != null) {
                    handler.apply(entry.command, entry.proposal);
                }
                applied++;
                passBarriers();
            }
        }

        private void passBarriers() {
            List<Barrier> passed = barriers.stream()
                    .filter(barrier -> barrier.index <= applied)
                    .toList();
            barriers.removeAll(passed);
            passed.forEach(barrier -> barrier.passed.complete((long) applied));
        }

        @Override
        public void propose(ByteBuffer command, long expectedTerm, Proposal proposal) {
            if (isLeader() && term == expectedTerm) {
                log.add(new Entry(term, command.slice(), proposal));
            } else {
                defer.accept(() -> proposal.onFailure(ProposalFailure.NOT_LEADER));
            }
        }

        @Override
        public CompletableFuture<Long> readBarrier(Duration limit) {
            Member readLeader = elected ? this : leader;
            if (readLeader == null || !readLeader.isLeader()) {
                return noLeader();
            }
            List<Member> supporters = members.stream()
                    .filter(member -> member.term <= readLeader.term)
                    .toList();
            if (supporters.size() < MAJORITY) {
                return noLeader();
            }
            supporters.forEach(member -> member.advanceTerm(readLeader.term));
            CompletableFuture<Long> passed = new CompletableFuture<>();
            barriers.add(new Barrier(readLeader.committed, passed));
            passBarriers();
            return passed;
        }

        private static CompletableFuture<Long> noLeader() {
            return CompletableFuture.failedFuture(new ConsensusException(ProposalFailure.NOT_LEADER, "no leader"));
        }

        @Override
        public CompletableFuture<Boolean> confirmLeadership(long leaderTerm, Duration timeout) {
            throw new UnsupportedOperationException();
        }

        @Override
        public ConsensusStatus status() {
            Member known = isLeader() ? this : leader;
            return new ConsensusStatus(
                    term, known == null ? null : known.id(), isLeader(), false, committed, applied, 0);
        }

        @Override
        public CompletableFuture<Void> transferLeadership(MemberId target) {
            throw new UnsupportedOperationException();
        }

        @Override
        public CompletableFuture<Long> snapshot() {
            throw new UnsupportedOperationException();
        }

        @Override
        public void close() {}
    }
}
