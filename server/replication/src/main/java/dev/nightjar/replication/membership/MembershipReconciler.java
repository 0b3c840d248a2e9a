/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.membership;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Membership;
import dev.nightjar.consensus.Membership.Members;
import dev.nightjar.consensus.Membership.MembershipException;
import dev.nightjar.consensus.Membership.MembershipFailure;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.peer.PeerQueries;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.replication.proposal.Proposer;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.MemberChange;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.cluster.MemberRegistry;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes the Raft configuration while this member is the leader, one change at a time on a worker thread. Thread-safe.
 *
 * <p>A removal or promotion changes the Raft configuration first and the registry second, so the registry shows only
 * completed changes. An added member enters the registry first, because it cannot start otherwise; it joins the
 * configuration as a learner once it is reachable, and becomes a voter once it has caught up, if it has the memory.
 *
 * <p>No progress is stored. The leader compares both lists and repairs any difference that it or a predecessor left: it
 * adds back a member whose removal was not recorded, and records a promotion that was not.
 *
 * <p>No promotion waits for a member to catch up, because that may never happen. A request to remove a member cancels its
 * promotion.
 */
public final class MembershipReconciler {
    private static final Logger LOG = LoggerFactory.getLogger(MembershipReconciler.class);

    /** The fraction of the log that a learner needs to be promoted, as in etcd. */
    private static final double READY_FRACTION = 0.9;

    private static final int MAX_QUEUED_CHANGES = 64;
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** The change was not made and may be sent again to the current leader. */
    static final Result RETRY = new Result.Failed(ApiError.NOT_LEADER);

    /** The change may have been made; it may be sent again as {@link VoterChange#repeated}. */
    static final Result UNKNOWN_OUTCOME = new Result.Failed(ApiError.TIMEOUT_LEADER_FAILED);

    private final MemberId self;
    private final Consensus consensus;
    private final Membership membership;
    private final MemberRegistry registry;

    private final PeerNetwork network;
    private final Proposer proposer;

    private final Duration electionTimeout;
    private final long maxReplicas;
    private final PromotionCheck promotion;
    private final Executor worker;
    private final AtomicBoolean repairing = new AtomicBoolean();

    /** The members whose removal is queued or running, once for each request. */
    private final Queue<MemberId> leaving = new ConcurrentLinkedQueue<>();

    private volatile long nextRepairNanos = System.nanoTime();

    /** Prevents repeated logging of the same failure. Confined to the worker. */
    private @Nullable Failure lastFailed;

    /**
     * Voters that failed to take over leadership, for example because their disk is full or stalled; others are tried
     * first. Confined to the worker.
     */
    private final Set<MemberId> failedSuccessors = new HashSet<>();

    /** Decides whether a member has the memory to be a voter. */
    @FunctionalInterface
    public interface PromotionCheck {
        /** Returns why it must not be promoted, or null. Blocks for at most the timeout. */
        @Nullable
        ApiError check(MemberId member, Duration timeout);
    }

    public MembershipReconciler(
            MemberId self,
            Consensus consensus,
            MemberRegistry registry,
            PeerNetwork network,
            Proposer proposer,
            ThreadFactory threadFactory,
            Duration electionTimeout,
            long maxReplicas,
            PromotionCheck promotion) {
        this.self = self;
        this.maxReplicas = maxReplicas;
        this.promotion = promotion;
        this.consensus = consensus;
        this.membership = consensus.membership();
        this.registry = registry;
        this.network = network;
        this.proposer = proposer;
        this.electionTimeout = electionTimeout;
        this.worker = new ThreadPoolExecutor(
                0, 1, 0, TimeUnit.SECONDS, new ArrayBlockingQueue<>(MAX_QUEUED_CHANGES), threadFactory);
    }

    /** The kinds of configuration change, with the names that etcd logs. */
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

    private record Failure(Step step, @Nullable String error) {}

    /**
     * Removes, promotes or converts a member. The result is for the client, unless it is {@link #RETRY} or {@link
     * #UNKNOWN_OUTCOME}.
     *
     * @param timeout a change that has been queued for longer is dropped
     */
    CompletableFuture<Result> change(VoterChange change, Duration timeout) {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        CompletableFuture<Result> result = new CompletableFuture<>();
        if (change.action().removes()) {
            leaving.add(change.member());
            var _ = result.whenComplete((_, _) -> leaving.remove(change.member()));
        }
        try {
            return result.completeAsync(
                    () -> System.nanoTime() - deadlineNanos > 0 ? RETRY : run(change, timeout), worker);
        } catch (RejectedExecutionException e) {
            result.complete(new Result.Failed(ApiError.TOO_MANY_REQUESTS));
            return result;
        }
    }

    private Result run(VoterChange change, Duration timeout) {
        try {
            if (!consensus.status().isLeader()) {
                return RETRY;
            }
            var _ = consensus.readBarrier(timeout).join();
            // Repair first, so that a new voter that has caught up counts in the quorum check.
            pendingSteps().stream()
                    .filter(step -> !step.member().equals(change.member()))
                    .forEach(this::repair);
            return switch (change.action()) {
                case REMOVE, REMOVE_FOR_REPLACEMENT -> remove(change);
                case PROMOTE -> promote(change);
                case CONVERT_TO_REPLICA -> convertToReplica(change.member());
            };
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
            transferLeadership();
            return RETRY;
        }
        long term = consensus.status().term();
        apply(new Step(Kind.REMOVE, member));
        if (recorded) {
            return alreadyApplied(change, ApiError.MEMBER_NOT_FOUND);
        }
        Member entry = registry.find(member.value());
        List<String> blocked =
                entry != null && change.action() == VoterChange.Action.REMOVE ? entry.getPeerURLsList() : List.of();
        return recordChange(MemberChange.Kind.REMOVE, member, blocked, term);
    }

    /** JRaft cannot abort a configuration change: without a quorum of the remaining voters, the log would stall. */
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
        Member registered = registry.find(member.value());
        if (registered == null) {
            return new Result.Failed(ApiError.MEMBER_NOT_FOUND);
        }
        if (registry.isReplica(member.value())) {
            return new Result.Failed(ApiError.REPLICA_NOT_PROMOTABLE);
        }
        if (!registered.getIsLearner()) {
            if (change.repeated()) {
                apply(new Step(Kind.PROMOTE, member));
            }
            return alreadyApplied(change, ApiError.MEMBER_NOT_LEARNER);
        }
        long term = consensus.status().term();
        if (!membership.members().voters().contains(member) && !awaitInSync(registered)) {
            return new Result.Failed(ApiError.LEARNER_NOT_READY);
        }
        ApiError error = checkPromotion(member);
        if (error != null) {
            return new Result.Failed(error);
        }
        apply(new Step(Kind.PROMOTE, member));
        return recordChange(MemberChange.Kind.PROMOTE, member, List.of(), term);
    }

    private @Nullable ApiError checkPromotion(MemberId member) {
        return membership.members().voters().contains(member)
                ? null
                : promotion.check(member, electionTimeout.multipliedBy(2));
    }

    /** Waits briefly, because the acknowledgements of a learner that has just started may still be in flight. */
    private boolean awaitInSync(Member learner) {
        MemberId member = new MemberId(learner.getID());
        if (learner.getName().isEmpty() || !awaitUnlessLeaving(member, () -> isConnected(member))) {
            return false;
        }
        membership.addLearner(member).join(); // it is neither voter nor learner if a leader died while promoting it
        return awaitUnlessLeaving(member, () -> isAlive(member) && isInSync(member));
    }

    private boolean awaitUnlessLeaving(MemberId member, BooleanSupplier condition) {
        return await(() -> leaving.contains(member) || condition.getAsBoolean()) && !leaving.contains(member);
    }

    /**
     * Turns a learner into a read replica. This cannot overlap with its promotion: both run on the worker, and the
     * conversion is committed in the current term or not at all, so a later leader sees it before it promotes.
     */
    private Result convertToReplica(MemberId member) {
        long term = consensus.status().term();
        if (membership.members().voters().contains(member)) {
            return new Result.Failed(ApiError.MEMBER_NOT_LEARNER);
        }
        Member target = Member.newBuilder().setID(member.value()).build();
        byte[] change = new MemberChange(MemberChange.Kind.CONVERT_TO_REPLICA, target, maxReplicas).encode();
        CompletableFuture<Result> result = new CompletableFuture<>();
        proposer.submitAsLeader(
                term, List.of(PendingWrite.of(CommandType.MEMBER_CHANGE, change, Runnable::run, result::complete)));
        return result.join();
    }

    private Result alreadyApplied(VoterChange change, ApiError error) {
        return change.repeated() ? new Result.MembersChanged(registry.all()) : new Result.Failed(error);
    }

    /**
     * Records a change in the registry. If the term has changed meanwhile, a new leader may have reverted the
     * configuration before it applied the record.
     */
    private Result recordChange(MemberChange.Kind kind, MemberId member, List<String> peerUrls, long term) {
        Member target = Member.newBuilder()
                .setID(member.value())
                .addAllPeerURLs(peerUrls)
                .build();
        Result result = updateRegistry(new MemberChange(kind, target, 0));
        boolean stopped = result instanceof Result.Failed failed && failed.error() == ApiError.STOPPED;
        return stopped || consensus.status().term() != term ? UNKNOWN_OUTCOME : result;
    }

    /** Replicates a change of the registry and blocks until it is applied or has failed. */
    Result updateRegistry(MemberChange change) {
        CompletableFuture<Result> result = new CompletableFuture<>();
        proposer.submit(PendingWrite.of(CommandType.MEMBER_CHANGE, change.encode(), Runnable::run, result::complete));
        return result.join();
    }

    /** A leader never removes itself, because it could not record the removal afterwards. */
    private void transferLeadership() {
        MemberId successor = membership.members().voters().stream()
                .filter(voter -> !voter.equals(self) && isAlive(voter) && !failedSuccessors.contains(voter))
                .max(Comparator.comparingLong(membership::lastLogIndex))
                .orElse(null);
        if (successor != null) {
            failedSuccessors.add(successor); // cleared below if the transfer succeeds
            consensus.transferLeadership(successor).join();
        }
        failedSuccessors.clear();
    }

    /**
     * Starts to repair differences between the registry and the Raft configuration, if this member is the leader.
     * Called periodically.
     */
    public void tick() {
        boolean due = consensus.status().isLeader() && System.nanoTime() - nextRepairNanos >= 0;
        if (!due || pendingSteps().isEmpty() || !repairing.compareAndSet(false, true)) {
            return;
        }
        try {
            worker.execute(() -> {
                repairing.set(false);
                if (System.nanoTime() - nextRepairNanos >= 0) {
                    pendingSteps().forEach(this::repair);
                }
            });
        } catch (RejectedExecutionException e) {
            repairing.set(false); // every queued change also repairs
        }
    }

    /**
     * Returns the steps that make the configuration match the registry. Only members recorded as removed are removed,
     * because the registry of a new cluster may still be incomplete.
     */
    private List<Step> pendingSteps() {
        Members configuration = membership.members();
        List<Step> pendingSteps = new ArrayList<>();
        Stream.concat(configuration.voters().stream(), configuration.learners().stream())
                .filter(member -> registry.removed().containsKey(member.value()))
                .forEach(member -> pendingSteps.add(new Step(Kind.REMOVE, member)));
        for (Member registered : registry.all()) {
            MemberId member = new MemberId(registered.getID());
            if (configuration.voters().contains(member)) {
                if (registered.getIsLearner()) {
                    pendingSteps.add(new Step(Kind.PROMOTE, member));
                }
            } else if (isConnected(member) && !leaving.contains(member)) {
                if (!configuration.learners().contains(member)) {
                    pendingSteps.add(new Step(Kind.ADD_LEARNER, member));
                } else if (!registered.getIsLearner() && isInSync(member)) {
                    pendingSteps.add(new Step(Kind.PROMOTE, member));
                }
            }
        }
        return pendingSteps;
    }

    private void repair(Step step) {
        try {
            if (step.kind() == Kind.REMOVE) {
                var _ = remove(new VoterChange(step.member(), VoterChange.Action.REMOVE, true));
                return;
            }
            long term = consensus.status().term();
            ApiError error = step.kind() == Kind.PROMOTE ? checkPromotion(step.member()) : null;
            if (error != null) {
                retryLater(step, error.text());
                return;
            }
            apply(step);
            Member registered = registry.find(step.member().value());
            if (step.kind() == Kind.PROMOTE && registered != null && registered.getIsLearner()) {
                var _ = recordChange(MemberChange.Kind.PROMOTE, step.member(), List.of(), term);
            }
        } catch (CompletionException e) {
            retryLater(step, e.getMessage());
        }
    }

    private void retryLater(Step step, @Nullable String error) {
        Failure failure = new Failure(step, error);
        if (!failure.equals(lastFailed)) {
            LOG.atWarn()
                    .addKeyValue("raft-conf-change", step.kind().text)
                    .addKeyValue("raft-conf-change-node-id", step.member().toString())
                    .addKeyValue("error", error)
                    .log("failed to apply a configuration change; will retry");
        }
        lastFailed = failure;
        nextRepairNanos = System.nanoTime() + electionTimeout.toNanos();
    }

    /** Blocks until the new configuration is committed and has left joint consensus. */
    private void apply(Step step) {
        CompletableFuture<Void> committed = switch (step.kind()) {
            case ADD_LEARNER -> membership.addLearner(step.member());
            case PROMOTE -> membership.promote(step.member(), () -> leaving.contains(step.member()));
            case REMOVE -> membership.remove(step.member());
        };
        committed.join();
        lastFailed = null;
        LOG.atInfo()
                .addKeyValue("raft-conf-change", step.kind().text)
                .addKeyValue("raft-conf-change-node-id", step.member().toString())
                .log("applied a configuration change through raft");
    }

    /** Returns whether this member is the leader and the learner has nearly all of its log and keeps up. */
    private boolean isInSync(MemberId learner) {
        return consensus.status().isLeader()
                && membership.isCaughtUp(learner)
                && membership.lastLogIndex(learner)
                        >= READY_FRACTION * consensus.status().committedIndex();
    }

    /**
     * Returns whether this member is the leader and another snapshot would truncate entries that a connected member
     * still needs. The log is truncated up to the previous snapshot, and a follower can be sent entries only while its
     * last entry is still in the log. A read replica counts only while it advances.
     */
    public boolean isLogNeededByFollower() {
        ConsensusStatus status = consensus.status();
        // Unlike the Raft configuration, the registry includes a new voter that is still catching up.
        return status.isLeader()
                && status.snapshotIndex() > 0
                && registry.all().stream()
                        .map(member -> new MemberId(member.getID()))
                        .filter(member -> !member.equals(status.leader()) && isConnected(member))
                        .filter(member -> !registry.isReplica(member.value()) || membership.isAdvancing(member))
                        .anyMatch(member -> membership.lastLogIndex(member) <= status.snapshotIndex());
    }

    /** Returns whether a voter or learner is disconnected, and will need the log when it returns. */
    public boolean isAnyMemberDisconnected() {
        return registry.withoutReplicas().stream()
                .map(member -> new MemberId(member.getID()))
                .anyMatch(member -> !member.equals(self) && !isConnected(member));
    }

    private boolean isConnected(MemberId member) {
        return network.connectedSinceNanos(member) != 0;
    }

    private boolean isAlive(MemberId member) {
        return member.equals(self) || (isConnected(member) && membership.isResponsive(member));
    }

    /** Waits for at most one election timeout. Throws like a failed change if leadership is lost meanwhile. */
    private boolean await(BooleanSupplier condition) {
        long deadlineNanos = System.nanoTime() + electionTimeout.toNanos();
        while (!condition.getAsBoolean()) {
            if (!consensus.status().isLeader()) {
                throw new CompletionException(new MembershipException(MembershipFailure.NOT_LEADER, "not the leader"));
            }
            if (System.nanoTime() - deadlineNanos > 0) {
                return false;
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return true;
    }

    /**
     * A change of a member's right to vote, which only the leader can execute, and its wire format.
     *
     * <pre>
     *   request  = member ID (8 bytes), action (1 byte), repeated (1 byte)
     *   response = 1, MemberListResponse  |  0, name of the ApiError
     * </pre>
     * @param repeated whether an earlier attempt may have succeeded, in which case finding the change made is not an
     *     error
     */
    record VoterChange(MemberId member, Action action, boolean repeated) {
        private static final int BYTES = Long.BYTES + 2;

        /** The numbers are part of the wire protocol; they start at 0 and follow declaration order. */
        enum Action {
            REMOVE(0),
            PROMOTE(1),
            CONVERT_TO_REPLICA(2),
            /** Unlike {@link #REMOVE}, lets a member join at the same peer URLs. */
            REMOVE_FOR_REPLACEMENT(3);

            private final int number;

            Action(int number) {
                this.number = number;
            }

            boolean removes() {
                return this == REMOVE || this == REMOVE_FOR_REPLACEMENT;
            }
        }

        PeerQueries.Topic topic() {
            return action == Action.CONVERT_TO_REPLICA
                    ? PeerQueries.Topic.REPLICA_CONVERSION
                    : PeerQueries.Topic.VOTER_CHANGE;
        }

        ByteBuffer encode() {
            return ByteBuffer.allocate(BYTES)
                    .putLong(member.value())
                    .put((byte) action.number)
                    .put((byte) (repeated ? 1 : 0))
                    .flip();
        }

        static VoterChange decode(ByteBuffer request) {
            return new VoterChange(new MemberId(request.getLong()), Action.values()[request.get()], request.get() == 1);
        }

        static ByteBuffer encodeResult(Result result) {
            byte[] body = switch (result) {
                case Result.MembersChanged changed ->
                    MemberListResponse.newBuilder()
                            .addAllMembers(changed.members())
                            .build()
                            .toByteArray();
                case Result.Failed(ApiError error) -> error.name().getBytes(StandardCharsets.US_ASCII);
                default -> throw new IllegalArgumentException("not the result of a membership change: " + result);
            };
            return ByteBuffer.allocate(1 + body.length)
                    .put((byte) (result instanceof Result.Failed ? 0 : 1))
                    .put(body)
                    .flip();
        }

        static Result decodeResult(ByteBuffer response) {
            if (response.get() == 0) {
                ApiError error = ApiError.valueOf(
                        StandardCharsets.US_ASCII.decode(response).toString());
                return new Result.Failed(error);
            }
            try {
                return new Result.MembersChanged(
                        ProtoParser.parse(MemberListResponse.parser(), response).getMembersList());
            } catch (InvalidProtocolBufferException e) {
                throw new IllegalArgumentException("malformed member list", e);
            }
        }
    }
}
