/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.membership;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Membership;
import dev.nightjar.consensus.Membership.Members;
import dev.nightjar.consensus.Membership.MembershipException;
import dev.nightjar.consensus.Membership.MembershipFailure;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.MemberChange;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.cluster.MemberRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes the Raft configuration while this member leads, one change at a time on its own thread. Thread-safe.
 *
 * <p>A removal or promotion changes the Raft configuration first and the registry second, so the registry shows only
 * what has happened. An added member is in the registry first, because it cannot start otherwise; it enters the
 * configuration as a learner once it is reachable, and gets its vote once it has caught up.
 *
 * <p>No progress is stored. The leader compares both lists and repairs any difference, such as one that its predecessor
 * left: it takes back a member whose removal was not recorded, and records a promotion that was not.
 */
final class MembershipKeeper {
    private static final Logger LOG = LoggerFactory.getLogger(MembershipKeeper.class);

    /** The part of the log that a learner must have to be promoted, as in etcd. */
    private static final double IN_SYNC = 0.9;

    private static final int MAX_QUEUED_CHANGES = 64;
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** The change was not made and may be sent again, to the member that leads then. */
    static final Result RETRY = new Result.Failed(ApiError.NOT_LEADER);

    /** The change may have been made; it may be sent again as {@link VoterChange#repeated}. */
    static final Result UNKNOWN_OUTCOME = new Result.Failed(ApiError.TIMEOUT_LEADER_FAILED);

    private final MemberId self;
    private final Consensus consensus;
    private final Membership membership;
    private final MemberRegistry registry;
    private final Predicate<MemberId> connected;
    private final Function<MemberChange, CompletableFuture<Result>> log;
    private final Duration electionTimeout;
    private final Executor worker;
    private final AtomicBoolean repairing = new AtomicBoolean();
    private volatile long nextRepairNanos = System.nanoTime();

    /** Worker only; keeps a step that fails repeatedly from being logged each time. */
    private @Nullable Step lastFailed;

    /** Worker only. A voter with a full or stalled disk responds, but does not take over; the others are tried next. */
    private final Set<MemberId> failedSuccessors = new HashSet<>();

    /** @param log replicates a change of the registry */
    MembershipKeeper(
            MemberId self,
            Consensus consensus,
            MemberRegistry registry,
            Predicate<MemberId> connected,
            Function<MemberChange, CompletableFuture<Result>> log,
            ThreadFactory threads,
            Duration electionTimeout) {
        this.worker = new ThreadPoolExecutor(
                0, 1, 0, TimeUnit.SECONDS, new ArrayBlockingQueue<>(MAX_QUEUED_CHANGES), threads);
        this.self = self;
        this.consensus = consensus;
        this.membership = consensus.membership();
        this.registry = registry;
        this.connected = connected;
        this.log = log;
        this.electionTimeout = electionTimeout;
    }

    /** With the name that etcd logs. */
    private enum Kind {
        ADD_LEARNER("ConfChangeAddLearnerNode"),
        PROMOTE("ConfChangeAddNode"),
        REMOVE("ConfChangeRemoveNode");

        private final String text;

        Kind(String text) {
            this.text = text;
        }
    }

    private record Step(Kind kind, MemberId member) {}

    /**
     * Removes or promotes a member. The result is for the client, unless it is {@link #RETRY} or {@link
     * #UNKNOWN_OUTCOME}.
     *
     * @param timeout a change that has been queued for longer is dropped
     */
    CompletableFuture<Result> change(VoterChange change, Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        try {
            return CompletableFuture.supplyAsync(() -> System.nanoTime() - deadline > 0 ? RETRY : run(change), worker);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.completedFuture(new Result.Failed(ApiError.TOO_MANY_REQUESTS));
        }
    }

    private Result run(VoterChange change) {
        try {
            if (!consensus.status().leading()) {
                return RETRY;
            }
            var _ = consensus.readBarrier(electionTimeout).join();
            // A new voter that has caught up counts before the change is checked.
            steps().stream()
                    .filter(step -> !step.member().equals(change.member()))
                    .forEach(this::repair);
            return change.promote() ? promote(change) : remove(change);
        } catch (CompletionException e) {
            LOG.debug("a membership change was interrupted", e);
            MembershipFailure failure =
                    e.getCause() instanceof MembershipException cause ? cause.failure() : MembershipFailure.NOT_LEADER;
            return switch (failure) {
                case NOT_CAUGHT_UP -> new Result.Failed(ApiError.LEARNER_NOT_READY);
                case NOT_LEADER, BUSY -> RETRY;
                case LEADERSHIP_LOST, STOPPED -> UNKNOWN_OUTCOME;
            };
        }
    }

    private Result remove(VoterChange change) {
        MemberId member = change.member();
        boolean recorded = registry.removed().containsKey(member.value());
        ApiError error = recorded ? null : registry.checkRemove(member.value());
        if (error == null && membership.members().voters().contains(member)) {
            error = checkMajorityWithout(member);
        }
        if (error != null) {
            return new Result.Failed(error);
        }
        if (member.equals(self)) {
            handOver();
            return RETRY;
        }
        long term = consensus.status().term();
        apply(new Step(Kind.REMOVE, member));
        return recorded
                ? alreadyMade(change, ApiError.MEMBER_NOT_FOUND)
                : record(MemberChange.Kind.REMOVE, member, term);
    }

    /** JRaft cannot abandon a change: without a majority of the remaining voters, nothing is committed any more. */
    private @Nullable ApiError checkMajorityWithout(MemberId member) {
        List<MemberId> remaining = membership.members().voters().stream()
                .filter(voter -> !voter.equals(member))
                .toList();
        if (remaining.isEmpty()) {
            return ApiError.MEMBERS_NOT_STARTED;
        }
        return await(() -> remaining.stream().filter(this::isAlive).count() > remaining.size() / 2)
                ? null
                : ApiError.UNHEALTHY_CLUSTER;
    }

    private Result promote(VoterChange change) {
        MemberId member = change.member();
        Member listed = registry.find(member.value());
        if (listed == null) {
            return new Result.Failed(ApiError.MEMBER_NOT_FOUND);
        }
        if (!listed.getIsLearner()) {
            if (change.repeated()) {
                apply(new Step(Kind.PROMOTE, member));
            }
            return alreadyMade(change, ApiError.MEMBER_NOT_LEARNER);
        }
        long term = consensus.status().term();
        if (!membership.members().voters().contains(member) && !awaitInSync(listed)) {
            return new Result.Failed(ApiError.LEARNER_NOT_READY);
        }
        apply(new Step(Kind.PROMOTE, member));
        return record(MemberChange.Kind.PROMOTE, member, term);
    }

    /** A learner that has just started may have entries whose acknowledgement is still in flight. */
    private boolean awaitInSync(Member learner) {
        MemberId member = new MemberId(learner.getID());
        if (learner.getName().isEmpty() || !await(() -> connected.test(member))) {
            return false;
        }
        membership.addLearner(member).join(); // it is in neither list if a leader died while promoting it
        return await(() -> isAlive(member) && isInSync(member));
    }

    private Result alreadyMade(VoterChange change, ApiError error) {
        return change.repeated() ? new Result.MembersChanged(registry.all()) : new Result.Failed(error);
    }

    /** If the term has changed, another leader may have reverted the configuration before it saw the record. */
    private Result record(MemberChange.Kind kind, MemberId member, long term) {
        Result result = log.apply(new MemberChange(
                        kind, Member.newBuilder().setID(member.value()).build(), 0))
                .join();
        boolean stopped = result instanceof Result.Failed failed && failed.error() == ApiError.STOPPED;
        return stopped || consensus.status().term() != term ? UNKNOWN_OUTCOME : result;
    }

    /** A leader never removes itself: JRaft would let it confirm reads by a majority that it is no part of. */
    private void handOver() {
        MemberId successor = membership.members().voters().stream()
                .filter(voter -> !voter.equals(self) && isAlive(voter) && !failedSuccessors.contains(voter))
                .max(Comparator.comparingLong(membership::logEnd))
                .orElse(null);
        if (successor != null) {
            failedSuccessors.add(successor); // unless the next line returns
            consensus.transferLeadership(successor).join();
        }
        failedSuccessors.clear();
    }

    /** Starts to repair differences between registry and configuration, if this member leads. Called periodically. */
    void tick() {
        boolean due = consensus.status().leading() && System.nanoTime() - nextRepairNanos >= 0;
        if (!due || steps().isEmpty() || !repairing.compareAndSet(false, true)) {
            return;
        }
        try {
            worker.execute(() -> {
                repairing.set(false);
                if (System.nanoTime() - nextRepairNanos >= 0) {
                    steps().forEach(this::repair);
                }
            });
        } catch (RejectedExecutionException e) {
            repairing.set(false); // each of the queued changes repairs, too
        }
    }

    /** Only members recorded as removed are taken out: the registry of a new cluster may still be incomplete. */
    private List<Step> steps() {
        Members present = membership.members();
        List<Step> steps = new ArrayList<>();
        Stream.concat(present.voters().stream(), present.learners().stream())
                .filter(member -> registry.removed().containsKey(member.value()))
                .forEach(member -> steps.add(new Step(Kind.REMOVE, member)));
        for (Member listed : registry.all()) {
            MemberId member = new MemberId(listed.getID());
            if (present.voters().contains(member)) {
                if (listed.getIsLearner()) {
                    steps.add(new Step(Kind.PROMOTE, member));
                }
            } else if (connected.test(member)) {
                if (!present.learners().contains(member)) {
                    steps.add(new Step(Kind.ADD_LEARNER, member));
                } else if (!listed.getIsLearner() && isInSync(member)) {
                    steps.add(new Step(Kind.PROMOTE, member));
                }
            }
        }
        return steps;
    }

    private void repair(Step step) {
        try {
            if (step.kind() == Kind.REMOVE) {
                var _ = remove(new VoterChange(step.member(), false, true));
                return;
            }
            long term = consensus.status().term();
            apply(step);
            Member listed = registry.find(step.member().value());
            if (step.kind() == Kind.PROMOTE && listed != null && listed.getIsLearner()) {
                var _ = record(MemberChange.Kind.PROMOTE, step.member(), term);
            }
        } catch (CompletionException e) {
            if (!step.equals(lastFailed)) {
                LOG.atWarn()
                        .addKeyValue("raft-conf-change", step.kind().text)
                        .addKeyValue("raft-conf-change-node-id", step.member().toString())
                        .addKeyValue("error", e.getMessage())
                        .log("a configuration change has to wait");
            }
            lastFailed = step;
            nextRepairNanos = System.nanoTime() + electionTimeout.toNanos();
        }
    }

    /** Returns when the new configuration is committed, past its joint stage. */
    private void apply(Step step) {
        CompletableFuture<Void> committed = switch (step.kind()) {
            case ADD_LEARNER -> membership.addLearner(step.member());
            case PROMOTE -> membership.promote(step.member());
            case REMOVE -> membership.remove(step.member());
        };
        committed.join();
        lastFailed = null;
        LOG.atInfo()
                .addKeyValue("raft-conf-change", step.kind().text)
                .addKeyValue("raft-conf-change-node-id", step.member().toString())
                .log("applied a configuration change through raft");
    }

    /** Whether this member leads and a learner has nearly all of its log. */
    boolean isInSync(MemberId learner) {
        return consensus.status().leading()
                && membership.logEnd(learner) >= IN_SYNC * consensus.status().committedIndex();
    }

    private boolean isAlive(MemberId member) {
        return member.equals(self) || (connected.test(member) && membership.isResponsive(member));
    }

    /** Waits for at most an election timeout, and fails like a change if leadership is lost meanwhile. */
    private boolean await(BooleanSupplier condition) {
        long deadline = System.nanoTime() + electionTimeout.toNanos();
        while (!condition.getAsBoolean()) {
            if (!consensus.status().leading()) {
                throw new CompletionException(new MembershipException(MembershipFailure.NOT_LEADER, "not the leader"));
            }
            if (System.nanoTime() - deadline > 0) {
                return false;
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return true;
    }
}
