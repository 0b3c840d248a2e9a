/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.membership;

import static dev.nightjar.server.node.membership.MembershipReconciler.RETRY;
import static dev.nightjar.server.node.membership.MembershipReconciler.UNKNOWN_OUTCOME;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.common.TaskRunner;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.MemberChange;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.cluster.MemberRegistry;
import dev.nightjar.server.node.membership.MembershipReconciler.VoterChange;
import dev.nightjar.server.node.membership.MembershipReconciler.VoterChange.Action;
import dev.nightjar.server.node.proposal.Proposer;
import dev.nightjar.server.peer.PeerException;
import dev.nightjar.server.peer.PeerNetwork;
import dev.nightjar.server.peer.PeerQueries;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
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
            MemberRegistry registry,
            PeerNetwork network,
            PeerQueries queries,
            MembershipReconciler reconciler,
            TaskRunner tasks,
            Proposer.Timeouts timeouts) {
        this.self = self;
        this.consensus = consensus;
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
                PeerQueries.Topic.REPLICA_SUPPORT, (_, _) -> CompletableFuture.completedFuture(encodeBoolean(true)));
        queries.serve(
                PeerQueries.Topic.READ_BARRIER,
                (_, _) -> consensus.readBarrier(timeout).handle((_, failure) -> encodeBoolean(failure == null)));
        queries.serve(
                PeerQueries.Topic.LEARNER,
                (_, request) -> CompletableFuture.completedFuture(request)
                        .thenApply(bytes -> encodeBoolean(reconciler.isInSync(new MemberId(bytes.getLong())))));
    }

    private static ByteBuffer encodeBoolean(boolean value) {
        return ByteBuffer.wrap(new byte[] {(byte) (value ? 1 : 0)});
    }

    /** Completes with {@link Result.MembersChanged} or {@link Result.Failed}. */
    public CompletableFuture<Result> submit(MemberChange change) {
        if (!permits.tryAcquire()) {
            return CompletableFuture.completedFuture(new Result.Failed(ApiError.TOO_MANY_REQUESTS));
        }
        return CompletableFuture.supplyAsync(() -> run(change), tasks).whenComplete((_, _) -> permits.release());
    }

    private Result run(MemberChange change) {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        MemberId member = new MemberId(change.member().getID());
        boolean promote = change.kind() == MemberChange.Kind.PROMOTE;
        boolean createsReplica =
                change.kind() == MemberChange.Kind.ADD_REPLICA || change.kind() == MemberChange.Kind.CONVERT_TO_REPLICA;
        if (createsReplica && !registry.hasReplicas() && hasMemberWithoutReplicaSupport()) {
            return new Result.Failed(ApiError.REPLICAS_UNSUPPORTED);
        }
        Result result = switch (change.kind()) {
            case REMOVE -> sendToLeader(member, Action.REMOVE, deadlineNanos);
            case PROMOTE -> sendToLeader(member, Action.PROMOTE, deadlineNanos);
            case CONVERT_TO_REPLICA -> sendToLeader(member, Action.CONVERT_TO_REPLICA, deadlineNanos);
            case ADD, ADD_REPLICA, UPDATE, KEEP_ONLY -> reconciler.updateRegistry(change);
        };
        if (result instanceof Result.MembersChanged changed) {
            awaitApplied(changed.members());
            // Wait for the promoted member, which rejects clients until it has applied its promotion.
            while (promote && !passBarrier(member).join()) {
                if (!awaitRetry(deadlineNanos)) {
                    return timeoutResult();
                }
            }
        }
        return result;
    }

    /** Such a member would stop on the log entry that creates a replica. Only connected members can be checked. */
    private boolean hasMemberWithoutReplicaSupport() {
        List<CompletableFuture<Boolean>> rejections = registry.all().stream()
                .map(member -> new MemberId(member.getID()))
                .filter(member -> network.connectedSinceNanos(member) != 0)
                .map(member -> queries.send(
                                member, PeerQueries.Topic.REPLICA_SUPPORT, ByteBuffer.allocate(0), electionTimeout)
                        .handle((_, failure) ->
                                failure != null && PeerException.reasonOf(failure) == PeerException.Reason.REFUSED))
                .toList();
        return rejections.stream().anyMatch(CompletableFuture::join);
    }

    private Result sendToLeader(MemberId member, Action action, long deadlineNanos) {
        VoterChange change = new VoterChange(member, action, false);
        do {
            Result result = attempt(change, deadlineNanos);
            if (result.equals(UNKNOWN_OUTCOME)) {
                change = new VoterChange(member, action, true);
            } else if (!result.equals(RETRY)) {
                return result;
            }
            // Peers disconnect a removed member, which may cut off the response to its own removal.
            if (network.isLocalMemberRemoved()) {
                return action == Action.REMOVE && member.equals(self)
                        ? new Result.MembersChanged(registry.all().stream()
                                .filter(other -> other.getID() != self.value())
                                .toList())
                        : new Result.Failed(ApiError.STOPPED);
            }
        } while (awaitRetry(deadlineNanos));
        boolean leaderless = !closed && !change.repeated() && consensus.status().leader() == null;
        return action == Action.PROMOTE && leaderless ? new Result.Failed(ApiError.NO_LEADER) : timeoutResult();
    }

    /** Sends a change to the current leader once; returns a result of {@link MembershipReconciler#change}. */
    private Result attempt(VoterChange change, long deadlineNanos) {
        ConsensusStatus status = consensus.status();
        MemberId leader = status.leader();
        if (leader == null) {
            return RETRY;
        }
        CompletableFuture<Result> response = status.isLeader()
                ? reconciler.change(change, timeout)
                : queries.send(leader, change.topic(), change.encode(), timeout)
                        .handle((bytes, failure) ->
                                bytes == null ? failureResult(failure) : VoterChange.decodeResult(bytes));
        while (!response.isDone() && !closed && System.nanoTime() - deadlineNanos < 0 && !hasLeaderChanged(leader)) {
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
     * state. An unresponsive member delays this by at most one election timeout; other read replicas are not awaited.
     */
    private void awaitApplied(List<Member> members) {
        CompletableFuture<?>[] barriers = members.stream()
                .filter(member -> !member.getName().isEmpty())
                .filter(member -> member.getID() == self.value() || !registry.isReplica(member.getID()))
                .map(member -> passBarrier(new MemberId(member.getID())))
                .toArray(CompletableFuture<?>[]::new);
        var _ = tasks.orTimeout(CompletableFuture.allOf(barriers), electionTimeout)
                .handle((_, _) -> true)
                .join();
    }

    /**
     * Completes with whether a member has passed a read barrier. A member that rejects the query is stopping or too old
     * to support it, and counts as passed.
     */
    private CompletableFuture<Boolean> passBarrier(MemberId member) {
        return member.equals(self)
                ? consensus.readBarrier(timeout).handle((_, failure) -> failure == null)
                : queries.send(member, PeerQueries.Topic.READ_BARRIER, ByteBuffer.allocate(0), timeout)
                        .handle((response, failure) -> response == null
                                ? PeerException.reasonOf(failure) == PeerException.Reason.REFUSED
                                : response.get() == 1);
    }

    private boolean awaitRetry(long deadlineNanos) {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RETRY_MILLIS));
        return !closed && System.nanoTime() - deadlineNanos < 0;
    }

    private Result timeoutResult() {
        return new Result.Failed(closed ? ApiError.STOPPED : ApiError.TIMEOUT);
    }

    /** Fails the requests that are waiting for a leader. */
    public void close() {
        closed = true;
    }
}
