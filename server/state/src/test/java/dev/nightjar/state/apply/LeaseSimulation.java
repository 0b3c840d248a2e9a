/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.state.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.Lessor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;

/**
 * Runs the lessors of three members on a model of Raft. Commits, applies, barriers and proposals are delayed at random,
 * members restart, and a deposed leader goes on until it learns of its successor. A fourth state machine applies each
 * entry as it is committed, which is the earliest that a client can observe it.
 */
final class LeaseSimulation implements AutoCloseable {
    private static final int STEPS = 3000;
    private static final int IDS = 6;

    /** Removes one rule of the proof in {@link Lessor}. */
    enum Mutation {
        NONE,
        PROMOTION_BEFORE_APPLY,
        NO_BARRIER,
        GRANTS_NOT_TRACKED,
        REVOCATIONS_NOT_TRACKED,
        RENEWAL_AFTER_DECISION,
        EXPIRY_IN_LATER_TERM,
        EXPIRY_WITHOUT_TIMESTAMP,
        DECISION_DURING_REVOCATION,
        RENEWALS_NOT_LOGGED
    }

    /** One lease from its grant to its end. IDs are reused. */
    private static final class Lifetime {
        long ttlMillis;
        long promisedMillis;
        long expiredMillis = Long.MAX_VALUE;
        long endStep = Long.MAX_VALUE;
        long decidedTerm = -1;
    }

    /** @param lifetime used if the entry grants a lease */
    private record Entry(
            long term,
            CommandType type,
            long id,
            ByteBuffer data,
            Lessor.Changes changes,
            long sentMillis,
            Lifetime lifetime) {}

    private static final class Member {
        final Path directory;
        final Map<Long, Lifetime> lifetimes = new HashMap<>();
        TestStateMachine state;
        int applied;
        long stalledUntilStep;

        Member(Path directory) throws IOException {
            this.directory = Files.createDirectories(directory);
            state = new TestStateMachine(directory);
        }
    }

    private final SplittableRandom random;
    private final Mutation mutation;

    /** Scales the TTLs and the steps, so that some seeds have short leases, some long ones, and some both. */
    private final long scale;

    private final List<Member> members = new ArrayList<>();
    private final Member committed;
    private final List<Entry> log = new ArrayList<>();
    private final List<Runnable> delayed = new ArrayList<>();
    private final List<Lifetime> lifetimes = new ArrayList<>();
    private final List<String> violations = new ArrayList<>();
    private Member leader;
    private long term = 1;
    private int termStart;
    private long step;
    private long nowMillis;
    private int renewals;

    LeaseSimulation(long seed, Mutation mutation, Path directory) throws IOException {
        this.random = new SplittableRandom(seed);
        this.mutation = mutation;
        scale = List.of(1, 60, 200).get(random.nextInt(3));
        for (int i = 0; i < 3; i++) {
            members.add(new Member(directory.resolve(seed + "-" + i)));
        }
        committed = new Member(directory.resolve(seed + "-committed"));
        leader = members.getFirst();
    }

    /** Returns the violations of the guarantees. */
    List<String> run() throws IOException {
        for (; step < STEPS; step++) {
            nowMillis += random.nextLong(100 * scale);
            if (random.nextInt(4) == 0) {
                request(1 + random.nextLong(IDS));
            }
            if (random.nextInt(40) == 0) {
                fault();
            }
            advance();
        }
        // Without clients and faults, every lease ends.
        for (; step < STEPS + 1000; step++) {
            nowMillis += 100 * scale;
            advance();
        }
        for (Lifetime lease : lifetimes) {
            check(lease.expiredMillis > lease.promisedMillis, "a lease expired early");
        }
        return violations;
    }

    int renewals() {
        return renewals;
    }

    int remainingLeases() {
        return committed.state.lessor.all().size();
    }

    private void check(boolean condition, String violation) {
        if (!condition) {
            violations.add(violation);
        }
    }

    private Member anyMember() {
        return members.get(random.nextInt(members.size()));
    }

    private void request(long id) {
        switch (random.nextInt(20)) {
            case 0, 1, 2, 3 -> grant(id);
            case 4 -> revoke(id);
            case 5 -> { // all with the same timestamp
                grant(id);
                revoke(id);
                grant(id);
            }
            default -> renew(random.nextBoolean() ? leader : anyMember(), id);
        }
    }

    private void fault() throws IOException {
        Member member = anyMember();
        switch (random.nextInt(5)) {
            case 0 -> elect(member);
            case 1 -> {
                member.state.commit();
                member.state.close();
                member.state = new TestStateMachine(member.directory);
                if (member.equals(leader)) {
                    elect(anyMember());
                }
            }
            case 2 -> committed.stalledUntilStep = step + random.nextInt(100);
            default -> member.stalledUntilStep = step + random.nextInt(200);
        }
    }

    /** The successor has some of the entries in flight. */
    private void elect(Member successor) {
        log.subList(random.nextInt(committed.applied, log.size() + 1), log.size())
                .clear();
        termStart = log.size();
        term++;
        leader = successor;
    }

    private void advance() {
        while (step >= committed.stalledUntilStep && committed.applied < log.size() && random.nextBoolean()) {
            commit(log.get(committed.applied));
        }
        for (Member member : members) {
            while (step >= member.stalledUntilStep && member.applied < committed.applied && random.nextBoolean()) {
                if (apply(member) instanceof Result.Leased result
                        && result.ttlSeconds() > 0
                        && step < STEPS // the steps after these have no faults
                        && random.nextInt(5) == 0) {
                    member.stalledUntilStep = step + random.nextInt(150); // with a new lease, for about its TTL
                }
            }
            tick(member);
        }
        boolean caughtUp = leader.applied >= termStart || mutation == Mutation.PROMOTION_BEFORE_APPLY;
        if (caughtUp && leader.state.lessor.leaderTerm() != term) {
            long origin = random.nextInt();
            leader.state.lessor.promote(term, () -> origin + nowMillis, 0);
        }
        while (!delayed.isEmpty() && random.nextInt(5) < 2) {
            delayed.remove(random.nextInt(delayed.size())).run();
        }
    }

    private void commit(Entry entry) {
        if (!(apply(committed) instanceof Result.Leased result)) {
            return;
        }
        if (entry.type == CommandType.LEASE_GRANT) {
            entry.lifetime.ttlMillis = 1000 * result.ttlSeconds();
            entry.lifetime.promisedMillis = entry.sentMillis + entry.lifetime.ttlMillis;
            lifetimes.add(entry.lifetime);
        } else if (entry.id != 0) {
            Lifetime ended = lifetime(committed, entry.id);
            ended.endStep = step;
            ended.expiredMillis = entry.type == CommandType.LEASE_EXPIRE ? nowMillis : Long.MAX_VALUE;
        }
    }

    private static Lifetime lifetime(Member member, long id) {
        return Objects.requireNonNull(member.lifetimes.get(id));
    }

    private Result apply(Member member) {
        Entry entry = log.get(member.applied++);
        Lessor lessor = member.state.lessor;
        if (entry.term > lessor.leaderTerm()) {
            lessor.demote();
        }
        Result result = member.state.applyWithoutCommit(entry.data.duplicate());
        lessor.startGranted();
        lessor.endAppend(entry.term, entry.changes);
        Lease lease = lessor.find(entry.id);
        if (entry.type == CommandType.LEASE_GRANT && result instanceof Result.Leased) {
            member.lifetimes.put(entry.id, entry.lifetime);
        } else if (entry.type == CommandType.LEASE_EXPIRE && lease != null) {
            lessor.requeue(lease);
        }
        return result;
    }

    private void grant(long id) {
        byte[] body = new LeaseCommand(id, scale * random.nextLong(2, 8), Lessor.NO_TIME).encode();
        append(leader, term, CommandType.LEASE_GRANT, id, body);
    }

    private void revoke(long id) {
        append(leader, term, CommandType.LEASE_REVOKE, id, revocation(id));
    }

    private static byte[] revocation(long id) {
        return LeaseRevokeRequest.newBuilder().setID(id).build().toByteArray();
    }

    private void append(Member member, long entryTerm, CommandType type, long id, byte[] body) {
        LeaseEntry entry = new LeaseEntry(
                type == CommandType.LEASE_EXPIRE && mutation == Mutation.EXPIRY_WITHOUT_TIMESTAMP
                        ? TestStateMachine.entry(CommandType.LEASE_REVOKE, revocation(id))
                        : TestStateMachine.entry(type, body));
        Lessor.Changes changes = new Lessor.Changes(
                mutation == Mutation.GRANTS_NOT_TRACKED
                        ? List.of()
                        : entry.changes().granted(),
                mutation == Mutation.REVOCATIONS_NOT_TRACKED
                        ? List.of()
                        : entry.changes().removed());
        long millis = member.state.lessor.beginAppend(entryTerm, changes);
        if (millis != Lessor.NO_TIME && entryTerm == term) {
            log.add(new Entry(term, type, id, entry.stamp(millis), changes, nowMillis, new Lifetime()));
        }
    }

    private void renew(Member member, long id) {
        long sentStep = step;
        long sentMillis = nowMillis;
        Lifetime known = committed.lifetimes.get(id);
        Lessor lessor = member.state.lessor;
        long barrierTerm = lessor.leaderTerm();
        int index = committed.applied;
        if (barrierTerm != term && mutation != Mutation.NO_BARRIER) {
            return;
        }
        delayed.add(() -> {
            if (!lessor.equals(member.state.lessor)) {
                return; // restarted
            }
            long result = lessor.renew(new Lessor.Barrier(barrierTerm, member.applied >= index), id);
            if (result == Lessor.NOT_FOUND) {
                check(known == null || known.endStep <= step, "a living lease was not found");
            } else if (result != Lessor.RETRY || ignoresRetry(member, id)) {
                Lifetime lease = lifetime(member, id);
                check(
                        result == Lessor.RETRY || lease.decidedTerm != barrierTerm,
                        "a lease was renewed after the decision");
                check(result == Lessor.RETRY || lease.endStep >= sentStep, "a lease was renewed after its end");
                lease.promisedMillis = Math.max(lease.promisedMillis, sentMillis + lease.ttlMillis);
                renewals++;
            }
        });
    }

    private boolean ignoresRetry(Member member, long id) {
        Lessor lessor = member.state.lessor;
        return switch (mutation) {
            case RENEWAL_AFTER_DECISION -> lessor.find(id) != null && lifetime(member, id).decidedTerm == term;
            case RENEWALS_NOT_LOGGED -> lessor.takeUnrecorded().length > 0;
            default -> false;
        };
    }

    private void tick(Member member) {
        Lessor lessor = member.state.lessor;
        long[] renewed = lessor.takeUnrecorded();
        if (renewed.length > 0) {
            byte[] body = new LeaseRenewals(renewed, Lessor.NO_TIME).encode();
            append(member, lessor.leaderTerm(), CommandType.LEASE_RENEW, 0, body);
        } else if (member.applied == log.size() && lessor.isCheckpointDue()) {
            byte[] body = new LeaseCommand(0, 0, Lessor.NO_TIME).encode();
            append(member, lessor.leaderTerm(), CommandType.LEASE_CLOCK, 0, body);
        }
        Lessor.Time now = lessor.checkDeadlines();
        if (now != null) {
            List<Entry> hidden = mutation == Mutation.DECISION_DURING_REVOCATION
                    ? log.subList(member.applied, log.size())
                    : List.of();
            hidden.forEach(entry -> lessor.endAppend(entry.term, entry.changes));
            lessor.takeExpired(now, IDS).forEach(expiry -> expire(member, now.term(), expiry));
            hidden.forEach(entry -> lessor.beginAppend(entry.term, entry.changes));
        }
    }

    private void expire(Member member, long decidedTerm, Lessor.Expiry expiry) {
        long id = expiry.lease().id();
        lifetime(member, id).decidedTerm = decidedTerm;
        byte[] body = new LeaseCommand(id, 0, expiry.recordedMillis()).encode();
        boolean forwarded = mutation == Mutation.EXPIRY_IN_LATER_TERM;
        delayed.add(() -> append(
                forwarded ? leader : member, forwarded ? term : decidedTerm, CommandType.LEASE_EXPIRE, id, body));
    }

    @Override
    public void close() throws IOException {
        committed.state.close();
        for (Member member : members) {
            member.state.close();
        }
    }
}
