/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.error.RaftError;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.base.Supervisor;
import dev.nightjar.base.TaskRunner;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Membership;
import dev.nightjar.consensus.Membership.Members;
import dev.nightjar.consensus.Membership.MembershipException;
import dev.nightjar.consensus.Membership.MembershipFailure;
import dev.nightjar.consensus.jraft.persistence.LogStorageAdapter;
import dev.nightjar.consensus.jraft.rpc.FollowerProgress;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import dev.nightjar.consensus.log.RaftLog;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@link Membership} on JRaft's configuration changes. Thread-safe.
 *
 * <p>Queries use a cached copy of the configuration, because the apply thread and event loops must not wait for JRaft's
 * node lock. The copy is refreshed on the executor.
 *
 * <p>Three JRaft behaviors need workarounds:
 *
 * <ul>
 *   <li>A learner that is added as a voter is still replicated to as a learner, and its acknowledgements never count.
 *       Promotion therefore removes the learner first.
 *   <li>JRaft checks whether a new voter has caught up only when it responds to an append, and may start checking after
 *       the last response. On an idle cluster it would wait forever, so an empty entry is appended.
 *   <li>JRaft gives up on a new voter if a response takes an election timeout, but waits forever, and refuses all other
 *       changes, for one that responds and falls behind. So only a learner that has caught up is promoted, and JRaft waits
 *       only for its first successful probe, until a deadline of ours.
 * </ul>
 */
final class JraftMembership implements Membership, LogStorageAdapter.ConfigurationListener {
    private static final Logger LOG = LoggerFactory.getLogger(JraftMembership.class);

    /** The time for a new voter's first successful probe: a few slow round trips. */
    private static final int CATCH_UP_ELECTION_TIMEOUTS = 5;

    private final JraftNode node;
    private final RaftLog log;
    private final TaskRunner executor;
    private final Supplier<@Nullable MemberId> leader;
    private final FollowerProgress progress;
    private final BooleanSupplier stopped;

    /**
     * The old and new voters of the last configuration known to be committed and of all later ones, by log index.
     * It is its own lock, because this object's monitor is held while waiting for the node lock.
     */
    @GuardedBy("votersByIndex")
    private final TreeMap<Long, Set<PeerId>> votersByIndex = new TreeMap<>();

    private final AtomicBoolean refreshScheduled = new AtomicBoolean();

    private final AtomicInteger pendingChanges = new AtomicInteger();

    private volatile boolean learner;
    private volatile boolean voter;
    private volatile Members members = new Members(List.of(), List.of());

    JraftMembership(
            JraftNode node,
            RaftLog log,
            TaskRunner executor,
            Supplier<@Nullable MemberId> leader,
            FollowerProgress progress,
            BooleanSupplier stopped) {
        this.node = node;
        this.log = log;
        this.executor = executor;
        this.leader = leader;
        this.progress = progress;
        this.stopped = stopped;
    }

    @Override
    public Members members() {
        return members;
    }

    @Override
    public boolean isVoter() {
        return voter;
    }

    boolean isLearner() {
        return learner;
    }

    @Override
    public boolean isRequired(MemberId member) {
        if (members.voters().contains(member)) {
            return true;
        }
        PeerId peer = PeerIds.peerOf(member);
        boolean mayCount;
        synchronized (votersByIndex) {
            mayCount = votersByIndex.values().stream().anyMatch(voters -> voters.contains(peer));
        }
        if (mayCount) {
            scheduleRefresh(); // no callback reports when this stops being true
        }
        return mayCount || member.equals(leader.get());
    }

    @Override
    public boolean isResponsive(MemberId member) {
        PeerId peer = PeerIds.peerOf(member);
        try {
            return node.listAlivePeers().contains(peer)
                    || node.listAliveLearners().contains(peer);
        } catch (IllegalStateException e) {
            return false; // not the leader
        }
    }

    @Override
    public long lastLogIndex(MemberId member) {
        return progress.lastLogIndex(member);
    }

    @Override
    public boolean isAdvancing(MemberId member) {
        return progress.isAdvancing(member);
    }

    @Override
    public boolean isCaughtUp(MemberId member) {
        return progress.isCaughtUp(member);
    }

    @Override
    public void onConfigurationAppend(LogEntry entry) {
        Set<PeerId> voters = new HashSet<>(entry.getPeers());
        if (entry.getOldPeers() != null) {
            voters.addAll(entry.getOldPeers());
        }
        synchronized (votersByIndex) {
            votersByIndex.put(entry.getId().getIndex(), voters);
        }
        scheduleRefresh();
    }

    @Override
    public void onTruncate(long lastIndexKept) {
        synchronized (votersByIndex) {
            votersByIndex.tailMap(lastIndexKept, false).clear();
        }
        scheduleRefresh();
    }

    /** Refreshes the cached configuration asynchronously. */
    void scheduleRefresh() {
        // Coalesced, or each call would block another thread while a hung disk holds the node lock.
        if (refreshScheduled.compareAndSet(false, true)) {
            executor.execute(this::refresh);
        }
    }

    /** Refreshes the cached configuration. Blocks on the node lock. */
    synchronized void refresh() {
        refreshScheduled.set(false);
        long applied = lastAppliedIndex();
        synchronized (votersByIndex) {
            Long lastCommitted = votersByIndex.floorKey(applied);
            if (lastCommitted != null) {
                votersByIndex.headMap(lastCommitted, false).clear();
            }
        }
        @Nullable Configuration configuration = node.getCurrentConf();
        if (configuration != null) {
            PeerId self = node.getServerId();
            voter = node.isVoter();
            learner = configuration.getLearners().contains(self);
            members = new Members(
                    configuration.listPeers().stream().map(PeerIds::memberOf).toList(),
                    configuration.listLearners().stream().map(PeerIds::memberOf).toList());
        }
    }

    private long lastAppliedIndex() {
        try {
            return node.getLastAppliedLogIndex();
        } catch (IllegalStateException e) {
            return 0; // the node has stopped
        }
    }

    private CompletableFuture<Void> addVoter(MemberId member, BooleanSupplier cancelled) {
        PeerId peer = PeerIds.peerOf(member);
        Duration election = Duration.ofMillis(node.getOptions().getElectionTimeoutMs());
        CompletableFuture<Void> added = submit((_, done) -> {
            JraftOptions.withExtraTime(
                    election.multipliedBy(CATCH_UP_ELECTION_TIMEOUTS - 1), () -> node.addPeer(peer, done));
            appendEmptyEntry();
        });
        CompletableFuture<Void> deadline =
                executor.orTimeout(added.copy(), election.multipliedBy(CATCH_UP_ELECTION_TIMEOUTS));
        Supervisor.observe(Polling.until(executor, () -> {
            if (added.isDone()
                    || stopped.getAsBoolean()
                    || node.voters().current().contains(member)) {
                return true;
            }
            if (deadline.isDone() || cancelled.getAsBoolean()) {
                node.abortCatchUp(peer);
            }
            return false;
        }));
        return added;
    }

    private void appendEmptyEntry() {
        try {
            node.apply(new Task(LogEntry.EMPTY_DATA, _ -> {}));
        } catch (IllegalStateException e) {
            LOG.debug("JRaft has shut down, which also fails the change", e);
        }
    }

    @Override
    public CompletableFuture<Void> addLearner(MemberId member) {
        PeerId peer = PeerIds.peerOf(member);
        return submit((configuration, done) -> {
            if (configuration.contains(peer) || configuration.getLearners().contains(peer)) {
                confirm(configuration, done);
            } else {
                node.addLearners(List.of(peer), done);
            }
        });
    }

    @Override
    public CompletableFuture<Void> promote(MemberId member, BooleanSupplier cancelled) {
        PeerId peer = PeerIds.peerOf(member);
        if (node.voters().current().contains(member)) {
            return submit(this::confirm);
        }
        pendingChanges.incrementAndGet(); // also between the steps
        return awaitNewEntry(member, cancelled)
                .thenCompose(_ -> submit((_, done) -> node.removeLearners(List.of(peer), done)))
                .thenCompose(_ ->
                        addVoter(member, cancelled).exceptionallyCompose(failure -> restoreLearner(member, failure)))
                .whenComplete((_, _) -> pendingChanges.decrementAndGet());
    }

    /** Shows that a learner's disk works, which nothing else does on an idle cluster. Ends once it is not caught up. */
    private CompletableFuture<Void> awaitNewEntry(MemberId learner, BooleanSupplier cancelled) {
        long index = log.lastIndex() + 1;
        appendEmptyEntry();
        return Polling.until(executor, () -> {
            boolean keepsUp = isResponsive(learner) && isCaughtUp(learner);
            requireLeader();
            if (!keepsUp || cancelled.getAsBoolean()) {
                throw changeFailed(
                        MembershipFailure.NOT_CAUGHT_UP, "member " + learner + " has not caught up with the leader");
            }
            return progress.lastLogIndex(learner) >= index;
        });
    }

    private void requireLeader() {
        if (!node.isLeader()) {
            throw new MembershipException(MembershipFailure.NOT_LEADER, "not the leader");
        }
    }

    /**
     * Completes when a member has the entries that are in the log now, and no change is pending, during which JRaft would
     * refuse a leadership transfer. Fails with a {@link MembershipException} if the member stops responding or advancing,
     * or this member is not the leader.
     */
    CompletableFuture<Void> awaitReadyToLead(MemberId member) {
        long index = log.lastIndex();
        BooleanSupplier stalled = progress.stallDetector(member);
        return Polling.until(executor, () -> {
            boolean changing = pendingChanges.get() > 0;
            boolean responsive = isResponsive(member);
            requireLeader();
            if (changing) {
                return false;
            }
            if (!responsive
                    || stalled.getAsBoolean()
                    || !node.voters().current().contains(member)) {
                throw new MembershipException(
                        MembershipFailure.NOT_CAUGHT_UP, "member " + member + " is not a voter that is catching up");
            }
            return progress.lastLogIndex(member) >= index;
        });
    }

    /** Adds a learner back after a failed promotion, and then fails with the original cause. */
    private CompletableFuture<Void> restoreLearner(MemberId member, Throwable failure) {
        return addLearner(member).handle((_, _) -> null).thenCompose(_ -> CompletableFuture.failedFuture(failure));
    }

    @Override
    public CompletableFuture<Void> remove(MemberId member) {
        PeerId peer = PeerIds.peerOf(member);
        return submit((configuration, done) -> {
            if (configuration.contains(peer)) {
                node.removePeer(peer, done);
            } else if (configuration.getLearners().contains(peer)) {
                node.removeLearners(List.of(peer), done);
            } else {
                confirm(configuration, done);
            }
        });
    }

    /** Confirms a change that is already in the log. If it is not committed yet, JRaft reports that it is busy. */
    private void confirm(Configuration configuration, Closure done) {
        node.changePeers(configuration, done);
    }

    /**
     * Runs a change on the executor. It receives the current configuration, and must either run the closure once or
     * throw.
     */
    private CompletableFuture<Void> submit(BiConsumer<Configuration, Closure> change) {
        if (stopped.getAsBoolean()) {
            return CompletableFuture.failedFuture(changeFailed(MembershipFailure.STOPPED, "this member has stopped"));
        }
        pendingChanges.incrementAndGet();
        CompletableFuture<Void> result = new CompletableFuture<>();
        executor.execute(() -> run(change, status -> complete(result, status)));
        return result;
    }

    private void run(BiConsumer<Configuration, Closure> change, Closure done) {
        try {
            if (node.isLeader()) {
                change.accept(node.getCurrentConf(), done);
            } else {
                done.run(new Status(RaftError.EACCES, "not the leader"));
            }
        } catch (IllegalArgumentException | IllegalStateException e) {
            // The configuration has changed since it was read.
            done.run(new Status(RaftError.EBUSY, "%s", String.valueOf(e.getMessage())));
        }
    }

    private void complete(CompletableFuture<Void> result, Status status) {
        refresh();
        pendingChanges.decrementAndGet();
        if (status.isOk()) {
            result.complete(null);
        } else {
            result.completeExceptionally(changeFailed(failureOf(status), String.valueOf(status.getErrorMsg())));
        }
    }

    private static MembershipException changeFailed(MembershipFailure failure, String message) {
        return new MembershipException(failure, "membership change failed: " + message);
    }

    private static MembershipFailure failureOf(Status status) {
        return switch (status.getRaftError()) {
            case EBUSY, EINVAL -> MembershipFailure.BUSY;
            case ECATCHUP, ETIMEDOUT -> MembershipFailure.NOT_CAUGHT_UP;
            case EACCES -> MembershipFailure.NOT_LEADER; // set by run(), because JRaft's EPERM is ambiguous
            case ENODESHUTDOWN, EHOSTDOWN, ESTOP, ESHUTDOWN -> MembershipFailure.STOPPED;
            default -> MembershipFailure.LEADERSHIP_LOST;
        };
    }
}
