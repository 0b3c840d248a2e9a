/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.membership;

import static dev.nightjar.replication.membership.MembershipReconciler.RETRY;
import static dev.nightjar.replication.membership.MembershipReconciler.UNKNOWN_OUTCOME;

import dev.nightjar.base.TaskRunner;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Membership;
import dev.nightjar.peer.PeerException;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.peer.PeerQueries;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.membership.MembershipReconciler.VoterChange;
import dev.nightjar.replication.membership.MembershipReconciler.VoterChange.Action;
import dev.nightjar.replication.proposal.Proposer;
import dev.nightjar.replication.proposal.ReadBarrier;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.MemberChange;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.cluster.MemberRegistry;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Executes clients' membership changes, each on its own thread. Removals, promotions and conversions go to the leader's
 * {@link MembershipReconciler} and are retried if the leader changes; additions and updates change only the registry. A
 * change is acknowledged once the reachable members have applied it. Thread-safe.
 */
public final class MembershipRequests {
    private static final int MAX_REQUESTS = 64;

    /** The delay between attempts, and between checks for a new leader during an attempt. */
    private static final long RETRY_MILLIS = 20;

    private final MemberId self;
    private final Consensus consensus;
    private final ReadBarrier readBarrier;
    private final MemberRegistry registry;
    private final PeerNetwork network;
    private final PeerQueries queries;
    private final TaskRunner tasks;
    private final MembershipReconciler reconciler;
    private final Duration electionTimeout;
    private final Duration timeout;
    private final Semaphore permits = new Semaphore(MAX_REQUESTS);
    private volatile boolean closed;

    /** Creates the handler and starts to serve the requests of other members. */
    public MembershipRequests(
            MemberId self,
            Consensus consensus,
            ReadBarrier readBarrier,
            MemberRegistry registry,
            PeerNetwork network,
            PeerQueries queries,
            MembershipReconciler reconciler,
            TaskRunner tasks,
            Proposer.Timeouts timeouts) {
        this.self = self;
        this.consensus = consensus;
        this.readBarrier = readBarrier;
        this.registry = registry;
        this.network = network;
        this.queries = queries;
        this.reconciler = reconciler;
        this.tasks = tasks;
        this.electionTimeout = timeouts.election();
        this.timeout = timeouts.request();
        // Decoding runs inside a future, so that a malformed request fails the response instead of throwing.
        PeerNetwork.PeerHandler changes = (_, request) -> CompletableFuture.completedFuture(request)
                .thenCompose(bytes -> reconciler.change(VoterChange.decode(bytes), timeout))
                .thenApply(VoterChange::encodeResult);
        queries.serve(PeerQueries.Topic.VOTER_CHANGE, changes);
        queries.serve(PeerQueries.Topic.REPLICA_CONVERSION, changes);
        queries.serve(
                PeerQueries.Topic.READ_BARRIER,
                (_, _) -> passLocalBarrier().thenApply(MembershipRequests::encodeBoolean));
    }

    private static ByteBuffer encodeBoolean(boolean value) {
        return ByteBuffer.wrap(new byte[] {(byte) (value ? 1 : 0)});
    }

    /** Completes with {@link Result.MembersChanged} or {@link Result.Failed}. */
    public CompletableFuture<Result> submit(MemberChange change) {
        return submit(change, Action.REMOVE);
    }

    /** Like {@link #submit(MemberChange)}, but a removal leaves the member's peer URLs free for its replacement. */
    public CompletableFuture<Result> submitAutomatic(MemberChange change) {
        return submit(change, Action.REMOVE_FOR_REPLACEMENT);
    }

    private CompletableFuture<Result> submit(MemberChange change, Action removal) {
        if (!permits.tryAcquire()) {
            return CompletableFuture.completedFuture(new Result.Failed(ApiError.TOO_MANY_REQUESTS));
        }
        return CompletableFuture.supplyAsync(() -> run(change, removal), tasks)
                .whenComplete((_, _) -> permits.release());
    }

    private Result run(MemberChange change, Action removal) {
        MemberId member = new MemberId(change.member().getID());
        Deadline deadline = new Deadline(member);
        boolean promote = change.kind() == MemberChange.Kind.PROMOTE;
        Result result = switch (change.kind()) {
            case REMOVE -> sendToLeader(member, removal, deadline);
            case PROMOTE -> sendToLeader(member, Action.PROMOTE, deadline);
            case CONVERT_TO_REPLICA -> sendToLeader(member, Action.CONVERT_TO_REPLICA, deadline);
            case ADD, ADD_REPLICA, UPDATE, KEEP_ONLY -> reconciler.updateRegistry(change);
        };
        if (result instanceof Result.MembersChanged changed) {
            awaitApplied(changed.members());
            // Wait for the promoted member, which rejects clients until it has applied its promotion.
            while (promote && !passBarrier(member).join()) {
                if (!awaitRetry(deadline)) {
                    return timeoutResult();
                }
            }
        }
        return result;
    }

    private Result sendToLeader(MemberId member, Action action, Deadline deadline) {
        VoterChange change = new VoterChange(member, action, false);
        do {
            Result result = attempt(change, deadline);
            if (result.equals(UNKNOWN_OUTCOME)) {
                change = new VoterChange(member, action, true);
            } else if (!result.equals(RETRY)) {
                return result;
            }
            // Peers disconnect a removed member, which may cut off the response to its own removal.
            if (network.isLocalMemberRemoved()) {
                return action.removes() && member.equals(self)
                        ? new Result.MembersChanged(registry.all().stream()
                                .filter(other -> other.getID() != self.value())
                                .toList())
                        : new Result.Failed(ApiError.STOPPED);
            }
        } while (awaitRetry(deadline));
        boolean leaderless = !closed && !change.repeated() && consensus.status().leader() == null;
        return action == Action.PROMOTE && leaderless ? new Result.Failed(ApiError.NO_LEADER) : timeoutResult();
    }

    /** Sends a change to the current leader once; returns a result of {@link MembershipReconciler#change}. */
    private Result attempt(VoterChange change, Deadline deadline) {
        ConsensusStatus status = consensus.status();
        MemberId leader = status.leader();
        if (leader == null) {
            return RETRY;
        }
        CompletableFuture<Result> response = status.isLeader()
                ? reconciler.change(change, timeout)
                : queries.sendOnce(leader, change.topic(), change.encode(), timeout)
                        .handle((bytes, failure) ->
                                bytes == null ? failureResult(failure) : VoterChange.decodeResult(bytes));
        while (!response.isDone() && !closed && !deadline.isExpired() && !hasLeaderChanged(leader)) {
            var _ = tasks.orTimeout(response.copy(), Duration.ofMillis(RETRY_MILLIS))
                    .exceptionally(_ -> UNKNOWN_OUTCOME)
                    .join();
        }
        return response.getNow(UNKNOWN_OUTCOME);
    }

    private boolean hasLeaderChanged(MemberId leader) {
        MemberId current = consensus.status().leader();
        return current != null && !current.equals(leader);
    }

    private static Result failureResult(@Nullable Throwable failure) {
        return PeerException.reasonOf(failure) == PeerException.Reason.UNREACHABLE ? RETRY : UNKNOWN_OUTCOME;
    }

    /**
     * Waits until the members have applied the change, because serializable member lists and joining members read local
     * state. An unresponsive member delays this by at most one election timeout, plus twice the duration of a local
     * read barrier for slow links. Other read replicas are not awaited.
     */
    private void awaitApplied(List<Member> members) {
        long startNanos = System.nanoTime();
        CompletableFuture<?>[] barriers = members.stream()
                .filter(member -> !member.getName().isEmpty())
                .filter(member -> member.getID() != self.value() && !registry.isReplica(member.getID()))
                .map(member -> passBarrier(new MemberId(member.getID())))
                .toArray(CompletableFuture<?>[]::new);
        boolean passed = members.stream().anyMatch(member -> member.getID() == self.value())
                && passBarrier(self).join();
        long allowanceNanos = passed ? 2 * (System.nanoTime() - startNanos) : 0;
        var _ = tasks.orTimeout(CompletableFuture.allOf(barriers), electionTimeout.plusNanos(allowanceNanos))
                .handle((_, _) -> true)
                .join();
    }

    /**
     * Completes with whether a member has passed a read barrier. A member that rejects the query is stopping, and
     * counts as passed.
     */
    private CompletableFuture<Boolean> passBarrier(MemberId member) {
        return member.equals(self)
                ? passLocalBarrier()
                : queries.send(member, PeerQueries.Topic.READ_BARRIER, ByteBuffer.allocate(0), timeout)
                        .handle((response, failure) -> response == null
                                ? PeerException.reasonOf(failure) == PeerException.Reason.REFUSED
                                : response.get() == 1);
    }

    private CompletableFuture<Boolean> passLocalBarrier() {
        CompletableFuture<Boolean> passed = new CompletableFuture<>();
        readBarrier.await(Runnable::run, timeout, error -> passed.complete(error == null));
        return passed;
    }

    private boolean awaitRetry(Deadline deadline) {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RETRY_MILLIS));
        return !closed && !deadline.isExpired();
    }

    private Result timeoutResult() {
        return new Result.Failed(closed ? ApiError.STOPPED : ApiError.TIMEOUT);
    }

    /** Fails the requests that are waiting for a leader. */
    public void close() {
        closed = true;
    }

    /**
     * The request timeout, restarted whenever a change completes a step. A promotion takes four commits, and the removal
     * of the leader an election and three. Not thread-safe.
     */
    private final class Deadline {
        /** The election gets this many timeouts, because on slow links a round can end before the votes arrive. */
        private static final int ELECTION_ROUNDS = 3;

        private final MemberId member;

        /** Each stage restarts the timeout only once, so that a change that is reverted repeatedly still times out. */
        private final Set<Stage> reached = new HashSet<>();

        private long endNanos = System.nanoTime() + timeout.toNanos();

        Deadline(MemberId member) {
            this.member = member;
            reached.add(stage());
        }

        private record Stage(@Nullable MemberId leader, boolean voter, boolean learner, boolean registeredAsVoter) {}

        private Stage stage() {
            Membership.Members configuration = consensus.membership().members();
            Member registered = registry.find(member.value());
            return new Stage(
                    consensus.status().leader(),
                    configuration.voters().contains(member),
                    configuration.learners().contains(member),
                    registered != null && !registered.getIsLearner());
        }

        boolean isExpired() {
            Stage current = stage();
            if (reached.add(current)) {
                boolean electsSuccessor =
                        current.leader == null && reached.stream().anyMatch(stage -> member.equals(stage.leader));
                endNanos = System.nanoTime() + timeout.toNanos() * (electsSuccessor ? ELECTION_ROUNDS : 1);
            }
            return System.nanoTime() - endNanos >= 0;
        }
    }
}
