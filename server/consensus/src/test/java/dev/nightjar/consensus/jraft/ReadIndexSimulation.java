/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Runs {@link ReadIndex} on a model of Raft with joint consensus, from a seed. One to five of six members vote, and the
 * others are learners. Members restart, and messages are partitioned, lost, duplicated and reordered.
 */
final class ReadIndexSimulation {
    private static final int STEPS = 1500;

    /** Removes one rule from {@link ReadIndex}, by falsifying the input that the rule examines. */
    enum Mutation {
        NONE,
        NO_COMMIT_IN_TERM,
        NO_OLD_HALF,
        NO_NEW_HALF,
        MINORITY_SUFFICES,
        LEADER_ALWAYS_COUNTS,
        REQUESTER_ALWAYS_COUNTS,
        TERM_OF_VOTER_IGNORED,
        TERM_OF_REQUESTER_IGNORED,
        TERM_FROM_BEFORE_THE_READ,
        INDEX_FROM_BEFORE_THE_READ
    }

    private record Configuration(Set<MemberId> voters, Set<MemberId> old) {
        boolean hasQuorum(Predicate<MemberId> agrees) {
            return isMajority(voters, agrees) && (old.isEmpty() || isMajority(old, agrees));
        }

        private static boolean isMajority(Set<MemberId> half, Predicate<MemberId> agrees) {
            return half.stream().filter(agrees).count() > half.size() / 2;
        }
    }

    /** @param configuration the latest one up to this entry */
    private record Entry(long term, Configuration configuration) {}

    private record Message(Member from, Member to, boolean barrier, Runnable delivery) {}

    private final Random random;
    private final Mutation mutation;
    private final List<Member> members;
    private final List<Message> network = new ArrayList<>();
    private final Set<Member> minority = new HashSet<>();
    private final List<String> violations = new ArrayList<>();

    /** The highest index that any leader has committed, and that a client may thus know of. */
    private int committed;

    private int servedReads;

    /** Counts down to a partition that interrupts a configuration change. */
    private int stepsToPartition;

    /** Whether the partition spares the messages of the read barrier, from which a deposed leader does not learn. */
    private boolean barrierPasses;

    ReadIndexSimulation(long seed, Mutation mutation) {
        this.random = new Random(seed * 0x9E3779B97F4A7C15L); // close seeds start with close numbers
        this.mutation = mutation;
        Set<MemberId> voters = new TreeSet<>(LongStream.rangeClosed(1, 1 + random.nextInt(5))
                .mapToObj(MemberId::new)
                .toList());
        Entry first = new Entry(0, new Configuration(voters, Set.of()));
        members = LongStream.rangeClosed(1, 6)
                .mapToObj(id -> new Member(new MemberId(id), first))
                .toList();
    }

    /** Returns the reads that were given a wrong index. */
    List<String> run() {
        for (int step = 0; step < STEPS; step++) {
            step(pick(members));
        }
        return violations;
    }

    int servedReads() {
        return servedReads;
    }

    /** Heals the network, and checks that every member serves a read, although earlier requests have been lost. */
    void assertRecovers() {
        minority.clear();
        network.clear();
        List<Member> waiting = new ArrayList<>(members);
        for (int round = 0; round < 1000 && !waiting.isEmpty(); round++) {
            members.forEach(Member::replicate);
            deliverAll();
            if (members.stream().noneMatch(member -> member.leading)) {
                pick(members).campaign();
            }
            for (Member member : members) {
                member.visible = member.latest();
                var _ = member.read()
                        .thenAccept(index -> waiting.removeIf(other -> index >= 0 && other.equals(member)));
                member.readIndex.retry();
            }
            deliverAll();
        }
        assertThat(waiting).as("members that serve no read").isEmpty();
        assertThat(violations).isEmpty();
    }

    private void deliverAll() {
        while (!network.isEmpty()) {
            network.removeFirst().delivery.run();
        }
    }

    private void step(Member member) {
        int choice = random.nextInt(200);
        if (--stepsToPartition == 0 || choice < 1) {
            partition();
        } else if (choice < 2) {
            member.restart();
        } else if (choice < 11) {
            if (random.nextInt(20) == 0 || !(minority.contains(member) || hasConnectedLeader())) {
                member.campaign();
            }
        } else if (choice < 31) {
            member.changeConfiguration();
        } else if (choice < 37) {
            member.append(member.latest());
        } else if (choice < 44) {
            member.replicate();
        } else if (choice < 59) {
            var _ = member.read();
        } else if (choice < 63) {
            member.readIndex.retry();
        } else if (choice < 65) {
            member.visible = member.latest();
        }
        for (int i = random.nextInt(4); i > 0 && !network.isEmpty(); i--) {
            deliver();
        }
    }

    private boolean hasConnectedLeader() {
        return members.stream().anyMatch(member -> member.leading && !minority.contains(member));
    }

    /** Heals a partition, or cuts off the leader and some other members. */
    private void partition() {
        if (minority.isEmpty()) {
            members.stream()
                    .filter(member -> member.leading || random.nextInt(4) == 0)
                    .forEach(minority::add);
            barrierPasses = random.nextBoolean();
        } else {
            minority.clear();
        }
    }

    /** Mostly picks a recent message, so that the cluster makes progress while some messages get very old. */
    private void deliver() {
        int position = network.size()
                - 1
                - random.nextInt(random.nextInt(8) == 0 ? network.size() : Math.min(4, network.size()));
        Message message = random.nextInt(20) == 0 ? network.get(position) : network.remove(position);
        boolean connected = minority.contains(message.from) == minority.contains(message.to);
        if ((connected || (message.barrier && barrierPasses)) && random.nextInt(30) > 0) {
            message.delivery.run();
        }
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private Member member(MemberId id) {
        return members.get((int) id.value() - 1);
    }

    private final class Member {
        final MemberId id;
        final Set<MemberId> votes = new HashSet<>();
        final Map<MemberId, Integer> matched = new HashMap<>();
        List<Entry> log;
        long term;
        int commitIndex;
        boolean leading;
        ReadIndex readIndex;

        /** What the read barrier sees of the configuration. A leader's may be one behind. */
        Configuration visible;

        @Nullable
        MemberId votedFor;

        /** The last leader that this member has heard from, perhaps in an earlier term. */
        @Nullable
        MemberId followed;

        Member(MemberId id, Entry first) {
            this.id = id;
            log = List.of(first);
            visible = first.configuration;
            readIndex = newReadIndex();
        }

        Configuration latest() {
            return log.getLast().configuration;
        }

        int lastIndex() {
            return log.size() - 1;
        }

        void send(Member to, Runnable delivery) {
            network.add(new Message(this, to, false, delivery));
        }

        void sendBarrier(Member to, Runnable delivery) {
            network.add(new Message(this, to, true, delivery));
        }

        void restart() {
            leading = false;
            followed = null;
            commitIndex = 0;
            votes.clear();
            readIndex = newReadIndex();
        }

        /** Returns whether a message's term is the current one, after adopting it if it is higher. */
        boolean observe(long messageTerm) {
            if (messageTerm > term) {
                term = messageTerm;
                votedFor = null;
                leading = false;
                votes.clear();
            }
            return messageTerm == term;
        }

        void campaign() {
            if (leading) {
                return;
            }
            long newTerm = term + 1;
            List<Entry> ownLog = log;
            var _ = observe(newTerm);
            votedFor = id;
            members.stream()
                    .filter(other ->
                            latest().voters.contains(other.id) || latest().old.contains(other.id))
                    .forEach(other -> send(other, () -> other.onVoteRequest(this, newTerm, ownLog)));
        }

        void onVoteRequest(Member candidate, long newTerm, List<Entry> candidateLog) {
            long ahead = candidateLog.getLast().term - log.getLast().term;
            boolean upToDate = ahead > 0 || (ahead == 0 && candidateLog.size() >= log.size());
            if (observe(newTerm) && upToDate && (votedFor == null || votedFor.equals(candidate.id))) {
                votedFor = candidate.id;
                send(candidate, () -> candidate.onVote(id, newTerm));
            }
        }

        void onVote(MemberId voter, long voteTerm) {
            boolean campaigning = voteTerm == term && log.getLast().term < term;
            if (campaigning && votes.add(voter) && latest().hasQuorum(votes::contains)) {
                leading = true;
                matched.clear();
                visible = latest();
                append(latest());
            }
        }

        void append(Configuration configuration) {
            if (leading) {
                if (!configuration.equals(latest())) {
                    visible = random.nextInt(3) == 0 ? latest() : configuration;
                    stepsToPartition = minority.isEmpty() && random.nextInt(3) == 0 ? 1 + random.nextInt(6) : 0;
                }
                List<Entry> longer = new ArrayList<>(log);
                longer.add(new Entry(term, configuration));
                log = longer;
                replicate();
            }
        }

        boolean isSettled() {
            return log.get(commitIndex).term == term
                    && log.get(commitIndex).configuration.equals(latest());
        }

        /** Adds or removes one voter, or now and then two. */
        void changeConfiguration() {
            if (leading && isSettled() && latest().old.isEmpty()) {
                Set<MemberId> voters = new TreeSet<>(latest().voters);
                for (int i = random.nextInt(4) == 0 ? 2 : 1; i > 0; i--) {
                    MemberId changed = random.nextInt(3) == 0 ? id : pick(members).id;
                    if (!voters.remove(changed)) {
                        voters.add(changed);
                    }
                }
                if (!voters.isEmpty() && voters.size() <= 5) {
                    append(new Configuration(voters, latest().voters));
                }
            }
        }

        /** Sends the whole log, also to this member, whose acknowledgement stands for its disk. */
        void replicate() {
            long leaderTerm = term;
            List<Entry> entries = log;
            int leaderCommit = commitIndex;
            if (leading) {
                members.forEach(other -> send(other, () -> other.onEntries(this, leaderTerm, entries, leaderCommit)));
            }
        }

        void onEntries(Member leader, long leaderTerm, List<Entry> entries, int leaderCommit) {
            if (observe(leaderTerm) && !leader.equals(this)) {
                followed = leader.id;
                if (entries.size() > log.size() || log.get(entries.size() - 1).term != entries.getLast().term) {
                    log = entries;
                }
                commitIndex = Math.max(commitIndex, leaderCommit);
            }
            long ownTerm = term;
            send(leader, () -> leader.onAcknowledged(id, ownTerm, leaderTerm, entries.size() - 1));
        }

        void onAcknowledged(MemberId follower, long followerTerm, long requestTerm, int index) {
            if (!observe(followerTerm) || requestTerm != term || !leading) {
                return;
            }
            matched.merge(follower, index, Math::max);
            for (int i = lastIndex(); i > commitIndex && log.get(i).term == term; i--) {
                int candidate = i;
                if (log.get(i).configuration.hasQuorum(voter -> matched.getOrDefault(voter, 0) >= candidate)) {
                    commitIndex = i;
                    committed = Math.max(committed, i);
                }
            }
            if (isSettled() && !latest().old.isEmpty()) {
                append(new Configuration(latest().voters, Set.of()));
            } else if (isSettled() && !latest().voters.contains(id)) {
                leading = false;
            }
        }

        CompletableFuture<Long> read() {
            int required = committed;
            CompletableFuture<Long> index = new CompletableFuture<>();
            var _ = index.thenAccept(result -> {
                if (result != ReadIndex.NO_LEADER) {
                    servedReads++;
                    if (result < required || result > committed) {
                        violations.add(
                                "member %s read at %d, not in %d..%d".formatted(id, result, required, committed));
                    }
                }
            });
            readIndex.onRequest(id, 0, index);
            return index;
        }

        ReadIndex.State state() {
            Set<MemberId> old = mutation == Mutation.NO_OLD_HALF ? Set.of() : visible.old;
            Set<MemberId> voters =
                    new TreeSet<>(mutation == Mutation.NO_NEW_HALF && !old.isEmpty() ? old : visible.voters);
            if (mutation == Mutation.MINORITY_SUFFICES && voters.size() > 2) {
                voters.stream()
                        .filter(voter -> !voter.equals(id))
                        .limit(2)
                        .toList()
                        .forEach(voters::remove);
            } else if (mutation == Mutation.LEADER_ALWAYS_COUNTS && !voters.contains(id)) {
                voters.remove(voters.iterator().next());
                voters.add(id);
            }
            boolean committedInTerm = log.get(commitIndex).term == term || mutation == Mutation.NO_COMMIT_IN_TERM;
            return new ReadIndex.State(
                    term, leading ? id : followed, leading && committedInTerm, commitIndex, voters, old);
        }

        /** A response is lost if this member has restarted since its request, as it is with the connection. */
        private void respond(Member from, ReadIndex sender, Runnable delivery) {
            from.sendBarrier(this, () -> {
                if (sender.equals(readIndex)) {
                    delivery.run();
                }
            });
        }

        private ReadIndex newReadIndex() {
            return new ReadIndex(id, this::state, new ReadIndex.Peers() {
                @Override
                public void requestTerm(MemberId voter, long leaderTerm, long sequence) {
                    ReadIndex sender = readIndex;
                    Member other = member(voter);
                    long claimed = mutation == Mutation.TERM_FROM_BEFORE_THE_READ ? Long.MAX_VALUE : sequence;
                    sendBarrier(other, () -> {
                        long reported = mutation == Mutation.TERM_OF_VOTER_IGNORED ? 0 : other.term;
                        respond(other, sender, () -> sender.onTerm(voter, claimed, reported));
                    });
                }

                @Override
                public void requestIndex(MemberId leader, long ownTerm, long sequence) {
                    ReadIndex sender = readIndex;
                    Member other = member(leader);
                    long claimed = mutation == Mutation.INDEX_FROM_BEFORE_THE_READ ? Long.MAX_VALUE : sequence;
                    sendBarrier(other, () -> {
                        CompletableFuture<Long> index = new CompletableFuture<>();
                        var _ = index.thenAccept(
                                result -> respond(other, sender, () -> sender.onIndex(leader, claimed, result)));
                        other.onIndexRequest(id, ownTerm, index);
                    });
                }
            });
        }

        void onIndexRequest(MemberId requester, long requesterTerm, CompletableFuture<Long> index) {
            MemberId counted = mutation == Mutation.REQUESTER_ALWAYS_COUNTS && !visible.voters.contains(requester)
                    ? visible.voters.stream()
                            .filter(voter -> !voter.equals(id))
                            .findFirst()
                            .orElse(requester)
                    : requester;
            readIndex.onRequest(counted, mutation == Mutation.TERM_OF_REQUESTER_IGNORED ? 0 : requesterTerm, index);
        }
    }
}
