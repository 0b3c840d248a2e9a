/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.FSMCaller;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.entity.EnumOutter.ErrorType;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.error.RaftException;
import com.alipay.sofa.jraft.rpc.RpcRequests;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.base.SerialExecutor;
import dev.nightjar.base.Supervisor;
import dev.nightjar.base.TaskRunner;
import dev.nightjar.base.ThreadTracker;
import dev.nightjar.consensus.Activity;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.ConsensusConfig.Limits;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.LogCorruptException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Membership;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.jraft.JraftStateMachine.Role;
import dev.nightjar.consensus.jraft.LogLoader.LoadedLog;
import dev.nightjar.consensus.jraft.persistence.LogStorageAdapter;
import dev.nightjar.consensus.jraft.persistence.LogStorageAdapter.DurableIndex;
import dev.nightjar.consensus.jraft.persistence.SnapshotDirectory;
import dev.nightjar.consensus.jraft.persistence.SnapshotFiles;
import dev.nightjar.consensus.jraft.persistence.VoteStorage;
import dev.nightjar.consensus.jraft.rpc.BarrierRpc;
import dev.nightjar.consensus.jraft.rpc.RequestReceiver;
import dev.nightjar.consensus.jraft.rpc.RequestSender;
import dev.nightjar.consensus.log.RaftLog;
import dev.nightjar.fs.FileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements {@link Consensus} with a JRaft node, and owns the member's log, threads and transport. Thread-safe. */
public final class JraftConsensus implements Consensus {
    private static final Logger LOG = LoggerFactory.getLogger(JraftConsensus.class);

    /** Each member in the process gets its own group ID, by which {@link JraftTasks} finds its threads. */
    private static final AtomicLong LAST_GROUP_ID = new AtomicLong();

    /** How long {@link #close} waits for pending proposals to be failed. */
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

    private static final Duration SNAPSHOT_WAIT = Duration.ofMillis(100);

    private final ConsensusConfig config;
    private final Transport transport;
    private final RaftLog log;
    private final VoteStorage vote;
    private final ThreadTracker threads;

    /** Runs short tasks that may block on JRaft's locks. Never rejects a task. */
    private final TaskRunner executor;

    /** Runs the steps of replication one at a time, and may block on JRaft's locks. Never rejects a task. */
    private final Executor replicationLoop;

    private final ProposalAppender appender;
    private final JraftStateMachine stateMachine;
    private final JraftNode node;
    private final JraftOptions options;
    private final RequestSender sender;
    private final RequestReceiver receiver;
    private final ProposalWindow window;
    private final ProposalWindow urgentWindow;
    private final JraftMembership membership;
    private final ReadBarriers readBarriers;
    private final LeadershipTransfer transfer;
    private final EarlyElection earlyElection;
    private final Eligibility eligibility;
    private final List<Activity> activities;

    /** Read-locked while a proposal enters its window, so that {@link #close} waits for all of them. */
    private final ReadWriteLock closeLock = new ReentrantReadWriteLock();

    /** Shared by concurrent callers, so that a stalled disk blocks only one thread. */
    @GuardedBy("this")
    private CompletableFuture<Boolean> diskProbe = CompletableFuture.completedFuture(true);

    private volatile boolean closed;
    private boolean initialized;

    /** Loads JRaft's classes. This is slow, so it can run on another thread ahead of {@link #start}. */
    public static void preload() {
        var _ = RpcRequests.getDescriptor();
        var _ = NodeImpl.TIMER_FACTORY;
        // Otherwise this class could first be initialized while the heap is full. A failed initialization would prevent
        // any restart in this JVM.
        var _ = com.lmax.disruptor.TimeoutException.INSTANCE;
    }

    /** Loads the log and starts a member; see {@link #start(LogLoader, StateMachine, Transport)}. */
    public static Consensus start(ConsensusConfig config, StateMachine stateMachine, Transport transport)
            throws IOException {
        return start(LogLoader.start(config), stateMachine, transport);
    }

    /**
     * Starts a member and loads its latest snapshot into the state machine. Committed entries after the snapshot are
     * applied asynchronously. The member owns the loader and the transport; both are closed if it cannot start.
     *
     * @throws LogCorruptException if a file has corruption that a crash cannot explain
     * @throws IOException if the member cannot start, in which case no threads are left running
     */
    public static Consensus start(LogLoader loader, StateMachine stateMachine, Transport transport) throws IOException {
        ConsensusConfig config = loader.config();
        JraftConsensus consensus = null;
        boolean started = false;
        try (loader) {
            FileSystem files = config.environment().fileSystem();
            files.createDirectoriesDurably(config.snapshotDirectory());
            VoteStorage vote = VoteStorage.open(
                    files,
                    config.snapshotDirectory(),
                    config.fsync(),
                    config.environment().nanoClock());
            LoadedLog loaded = loader.finish();
            vote.check(loaded.log());
            SnapshotFiles.check(config.snapshotDirectory(), loaded.log().firstIndex());
            StateMachine.Applied applied = stateMachine.lastApplied();
            long snapshotIndex = SnapshotFiles.latestIndex(config.snapshotDirectory());
            AppliedStateGuard.checkLog(applied, loaded.log(), snapshotIndex);
            long appliedInLog = applied.index() > snapshotIndex ? applied.index() : 0;

            consensus =
                    new JraftConsensus(config, stateMachine, transport, vote, loaded, appliedInLog, loader.threads());
            loader.transferOwnership();
            consensus.startNode();
            started = true;
            return consensus;
        } finally {
            if (consensus == null) {
                transport.close();
            } else if (!started) {
                consensus.close();
            }
        }
    }

    /** @param appliedInLog the last applied index if it is after the latest snapshot, otherwise 0 */
    private JraftConsensus(
            ConsensusConfig config,
            StateMachine delegate,
            Transport transport,
            VoteStorage vote,
            LoadedLog loaded,
            long appliedInLog,
            ThreadTracker threads) {
        this.config = config;
        this.transport = transport;
        this.log = loaded.log();
        this.vote = vote;
        this.threads = threads;
        executor = new TaskRunner(threads, "nightjar-raft");
        replicationLoop =
                transport.replicationLoop().map(this::withFallback).orElseGet(() -> new SerialExecutor(executor));
        Limits limits = config.limits();
        window = new ProposalWindow(limits.proposalsInFlight(), limits.proposalBytesInFlight());
        urgentWindow = new ProposalWindow(Limits.MAX_URGENT_PROPOSALS_IN_FLIGHT, limits.proposalBytesInFlight());
        Duration election = config.timing().election();
        eligibility = new Eligibility(config.environment().nanoClock(), Duration.ofMillis(election.toMillis() / 2));

        var durableIndex = new DurableIndex(log::lastIndex, log::lastTerm);
        stateMachine = new JraftStateMachine(
                delegate, config.self(), vote.getTerm(), durableIndex, new StateMachineListener());
        node = new JraftNode(
                "nightjar-" + LAST_GROUP_ID.incrementAndGet(),
                config,
                stateMachine::lastSnapshot,
                () -> delegate.lastApplied().index(),
                vote);

        appender = new ProposalAppender(node, replicationLoop, this::fail);
        var guard = new AppliedStateGuard(delegate::lastApplied, vote::getTerm, this::fail);
        sender = new RequestSender(
                config,
                transport,
                executor,
                replicationLoop,
                this::notifyFollowers,
                eligibility::canSend,
                executor::isClosed,
                () -> membership().members().learners(),
                () -> stateMachine.lastSnapshot().getIndex());
        receiver = new RequestReceiver(
                config,
                executor,
                replicationLoop,
                this::nodeAppliedIndex,
                stateMachine::committedIndex,
                eligibility::canReceive,
                guard::admit,
                sender::onSnapshotRead);

        membership = new JraftMembership(node, log, executor, this::leader, sender.progress(), this::isStopped);
        readBarriers = new ReadBarriers(
                config,
                this::readState,
                vote::getTerm,
                this::nodeAppliedIndex,
                this::isStopped,
                this::notifyFollowers,
                new BarrierRpc(transport),
                transport.eventLoop(),
                executor);
        transfer = new LeadershipTransfer(node, membership, sender.latency(), executor, config);
        earlyElection = new EarlyElection(node, stateMachine, membership, receiver, log, executor, config);

        node.setSnapshotListener(() -> {
            membership.scheduleRefresh();
            readBarriers.release();
        });
        vote.setFailureListener(stateMachine::recordFailure);
        var logStorage = new LogStorageAdapter(
                log, loaded.configurations(), stateMachine::recordFailure, membership, durableIndex, appliedInLog);
        options = new JraftOptions(config, sender, executor);
        var snapshots = new SnapshotDirectory(config, transport, delegate);
        options.setServiceFactory(new JraftOptions.StorageFactory(logStorage, vote, snapshots));
        options.setFsm(stateMachine);
        activities = List.of(logStorage.activity(), vote.activity(), stateMachine.activity());
    }

    /** A transport's event loop may stop before the node, whose proposals must still complete. */
    private Executor withFallback(Executor loop) {
        return task -> {
            try {
                loop.execute(task);
            } catch (RejectedExecutionException e) {
                executor.execute(task);
            }
        };
    }

    private void startNode() throws IOException {
        JraftTasks.register(node.getGroupId(), executor);
        transport.start(receiver);
        boolean running;
        try {
            running = ScopedValue.where(
                            JraftTasks.OWNER, new JraftTasks.Owner(threads, executor, vote, sender.latency()))
                    .call(() -> node.init(options));
            initialized = true;
        } catch (RuntimeException e) {
            throw new IOException("failed to start JRaft", e);
        }
        if (!running) {
            Throwable cause = stateMachine.failure();
            throw new IOException("failed to start JRaft" + (cause == null ? "" : ": " + cause.getMessage()), cause);
        }
        Objects.requireNonNull(node.fsmCaller()).addLastAppliedLogIndexListener(_ -> {
            notifyFollowers(); // of internal entries, which the state machine does not see
            readBarriers.release();
        });
        membership.refresh();
        if (membership.isLearner()) {
            node.startElectionTimer();
        }
        receiver.open(node, readBarriers, earlyElection::onPeerExit);
        earlyElection.start();
        tick();
    }

    private void tick() {
        sender.progress().sample(log.lastIndex());
        if (node.isLeading()) {
            sender.retransmitHeartbeats();
        }
        if (!closed) {
            executor.executeAfter(config.timing().election().toMillis() / 4, this::tick);
        }
    }

    @Override
    public void propose(ByteBuffer command, long term, Proposal proposal) {
        int size = command.remaining();
        if (size > config.limits().maxEntryBytes()) {
            throw new IllegalArgumentException("command of " + size + " bytes; the limit is "
                    + config.limits().maxEntryBytes());
        }
        ProposalFailure failure = tryPropose(command.slice(), term, proposal);
        if (failure != null) {
            executor.execute(() -> proposal.onFailure(failure));
        }
    }

    private @Nullable ProposalFailure tryPropose(ByteBuffer command, long term, Proposal proposal) {
        closeLock.readLock().lock();
        try {
            if (isStopped()) {
                return ProposalFailure.STOPPED;
            }
            Role role = stateMachine.role();
            if (!role.isLeader() || role.term() != term || !eligibility.isEligible()) {
                return ProposalFailure.NOT_LEADER;
            }
            Closure permit = (proposal.isUrgent() ? urgentWindow : window).tryAcquire(proposal, command.remaining());
            if (permit == null) {
                return ProposalFailure.OVERLOADED;
            }
            appender.append(command, term, permit);
            return null;
        } finally {
            closeLock.readLock().unlock();
        }
    }

    @Override
    public CompletableFuture<Long> readBarrier(Duration timeout) {
        if (isStopped()) {
            return stoppedFuture();
        }
        return needsNoBarrier()
                ? CompletableFuture.completedFuture(stateMachine.appliedIndex())
                : executor.orTimeout(readBarriers.next(), timeout);
    }

    @Override
    public CompletableFuture<Boolean> confirmLeadership(long term, Duration timeout) {
        if (isStopped()) {
            return stoppedFuture();
        }
        if (!isLeading(term)) {
            return CompletableFuture.failedFuture(notLeading(term));
        }
        CompletableFuture<Long> confirmed = needsNoBarrier()
                ? CompletableFuture.completedFuture(0L)
                : executor.orTimeout(readBarriers.nextIndex(), timeout);
        return confirmed.thenApply(index -> {
            if (index < 0 || !isLeading(term)) { // the index may be a successor's
                throw notLeading(term);
            }
            return nodeAppliedIndex() >= index && !isStopped();
        });
    }

    private boolean isLeading(long term) {
        return eligibility.isEligible() && node.isLeading() && vote.getTerm() == term;
    }

    private static ConsensusException notLeading(long term) {
        return new ConsensusException(ProposalFailure.NOT_LEADER, "this member is not the leader in term " + term);
    }

    /**
     * A sole voter cannot be deposed, and acknowledges a write only after applying it. So it need not wait for its commit
     * index, unless it has sent that to a learner or a former voter, which may be faster.
     */
    @Override
    public boolean needsNoBarrier() {
        ReadIndex.State state = readState();
        return state.committedInTerm()
                && state.oldVoters().isEmpty()
                && state.voters().size() == 1
                && state.voters().contains(config.self())
                && nodeAppliedIndex() >= sender.sentCommitIndex()
                && !isStopped();
    }

    /** Does not take the node lock. The term is read last, so that the other values cannot be from a later one. */
    private ReadIndex.State readState() {
        long leaderTerm = stateMachine.leaderTerm();
        Role role = stateMachine.role();
        boolean leading = node.isLeading();
        JraftNode.Voters voters = node.voters();
        long commitIndex = node.commitIndex();
        long term = vote.getTerm();
        // The role may be outdated.
        MemberId followed = role.term() == term && !role.isLeader() ? role.leader() : null;
        return new ReadIndex.State(
                term,
                leading ? config.self() : followed,
                leading && leaderTerm == term,
                commitIndex,
                voters.current(),
                voters.old());
    }

    @Override
    public CompletableFuture<Void> transferLeadership(MemberId target) {
        return isStopped() ? stoppedFuture() : transfer.transferTo(target);
    }

    /**
     * JRaft updates its applied index only after a whole batch. Until then it may find nothing new, and only truncate
     * the log. On a full disk the batch may be waiting for exactly that, so after a short wait JRaft is asked anyway,
     * and again when the batch has ended.
     */
    @Override
    public CompletableFuture<Long> snapshot() {
        if (isStopped()) {
            return stoppedFuture();
        }
        CompletableFuture<Long> result = new CompletableFuture<>();
        long index = stateMachine.committedIndex();
        BooleanSupplier applied = () -> isStopped() || node.getLastAppliedLogIndex() >= index;
        CompletableFuture<Long> first = new CompletableFuture<>();
        Supervisor.observe(executor.orTimeout(Polling.until(executor, applied), SNAPSHOT_WAIT)
                .whenCompleteAsync((_, _) -> saveSnapshot(first), executor));
        Supervisor.observe(first.whenComplete((saved, failure) -> {
            if (failure != null) {
                result.completeExceptionally(failure);
            } else if (saved >= index) {
                result.complete(saved);
            } else {
                Supervisor.observe(Polling.until(executor, applied).whenComplete((_, _) -> saveSnapshot(result)));
            }
        }));
        return result;
    }

    private void saveSnapshot(CompletableFuture<Long> result) {
        try {
            node.snapshot(status -> completeSnapshot(result, status));
        } catch (ConsensusException e) {
            failSnapshot(result, e);
        }
    }

    private void completeSnapshot(CompletableFuture<Long> result, Status status) {
        if (status.isOk()) {
            result.complete(stateMachine.lastSnapshot().getIndex());
        } else {
            ProposalFailure failure =
                    status.getRaftError() == RaftError.EBUSY ? ProposalFailure.OVERLOADED : ProposalFailure.STOPPED;
            failSnapshot(result, new ConsensusException(failure, "snapshot failed: " + status.getErrorMsg()));
        }
    }

    private void failSnapshot(CompletableFuture<Long> result, ConsensusException cause) {
        if (cause.failure() != ProposalFailure.OVERLOADED) { // otherwise another snapshot is in progress
            config.environment().logObserver().onSnapshotSaveFailure();
        }
        result.completeExceptionally(cause);
    }

    @Override
    public ConsensusStatus status() {
        Role role = stateMachine.role();
        // Role changes queue behind entries, so a blocked apply thread never reports that leadership has ended.
        boolean deposed = role.isLeader() && (!eligibility.isEligible() || node.getNodeState() != State.STATE_LEADER);
        return status(deposed ? new Role(role.term(), null, false) : role);
    }

    private ConsensusStatus status(Role role) {
        long applied = stateMachine.appliedIndex();
        return new ConsensusStatus(
                role.term(),
                role.leader(),
                role.isLeader(),
                membership.isLearner(),
                Math.max(stateMachine.committedIndex(), applied),
                applied,
                stateMachine.lastSnapshot().getIndex());
    }

    @Override
    public boolean hasPendingProposals() {
        return !window.isEmpty() || !urgentWindow.isEmpty();
    }

    @Override
    public Membership membership() {
        return membership;
    }

    @Override
    public List<Activity> activities() {
        return activities;
    }

    @Override
    public synchronized CompletableFuture<Boolean> probeDisk(Duration timeout) {
        if (diskProbe.isDone()) {
            diskProbe = CompletableFuture.supplyAsync(() -> !isStopped() && vote.rewrite(), executor);
        }
        return executor.orTimeout(diskProbe.copy(), timeout).exceptionally(_ -> false);
    }

    @Override
    public void setEligible(boolean eligible) {
        eligibility.set(eligible);
    }

    private @Nullable MemberId leader() {
        return stateMachine.role().leader();
    }

    /** Returns JRaft's applied index, which includes internal entries, or 0 if it has not been initialized. */
    private long nodeAppliedIndex() {
        FSMCaller caller = node.fsmCaller();
        return caller == null ? 0 : caller.getLastAppliedIndex();
    }

    /**
     * Sends the commit index to the followers, if this member leads and the index has advanced. Called after each
     * batch of acknowledgements, and by the apply thread for a commit that the leader's own sync has completed.
     */
    private void notifyFollowers() {
        if (node.isLeading()) {
            long index = node.commitIndex();
            sender.onCommit(vote.getTerm(), index); // the term is read last, so that the index is not from a later one
        }
    }

    private void fail(Throwable cause) {
        stateMachine.recordFailure(cause);
        executor.execute(() -> stopNode(cause)); // the caller may hold JRaft's lock
    }

    private void stopNode(Throwable cause) {
        node.onError(new RaftException(
                ErrorType.ERROR_TYPE_STATE_MACHINE, RaftError.ESTATEMACHINE, "%s", String.valueOf(cause.getMessage())));
    }

    private boolean isStopped() {
        return closed || stateMachine.failure() != null || threads.supervisor().hasError();
    }

    private static <T> CompletableFuture<T> stoppedFuture() {
        return CompletableFuture.failedFuture(
                new ConsensusException(ProposalFailure.STOPPED, "this member has stopped"));
    }

    @Override
    public void close() {
        Runnable[] steps = {
            receiver::close,
            readBarriers::release,
            earlyElection::close,
            this::shutDownNode,
            transport::close, // only now, because a leader sends TimeoutNow to its most up-to-date follower
            () -> LogLoader.closeQuietly(log),
            executor::close,
            threads::join,
            () -> JraftTasks.unregister(node.getGroupId())
        };
        closeLock.writeLock().lock();
        try {
            if (closed) {
                return;
            }
            closed = true;
        } finally {
            closeLock.writeLock().unlock();
        }
        boolean interrupted = Thread.interrupted(); // an interrupt would close the log's files abruptly
        try {
            Supervisor.runAll(steps);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** JRaft waits forever for a thread that has died, so it is shut down on workers, which can be interrupted. */
    private void shutDownNode() {
        Supervisor supervisor = threads.supervisor();
        FutureTask<Boolean> joined = new FutureTask<>(this::joinNode);
        // Two tasks, so that those that the shutdown submits run first if threads are scarce.
        if (supervisor.await(CompletableFuture.runAsync(node::shutdown, executor))) {
            executor.execute(joined);
            supervisor.await(joined);
        }
        if (joined.state() != Future.State.SUCCESS) {
            stateMachine.recordFailure(new IllegalStateException("JRaft did not shut down"));
            executor.close();
            threads.join(); // they must not outlive the log
        } else if (!joined.resultNow()) {
            LOG.warn("timed out waiting for pending proposals to complete");
        }
    }

    /** Returns whether all proposals have completed. */
    private boolean joinNode() throws InterruptedException {
        if (initialized) {
            node.join();
        }
        return window.awaitEmpty(CLOSE_TIMEOUT) && urgentWindow.awaitEmpty(CLOSE_TIMEOUT);
    }

    /** Passes the apply thread's events on to the other components. */
    private final class StateMachineListener implements JraftStateMachine.Listener {
        @Override
        public void onQuorumLost() {
            executor.execute(() -> node.ensureElectionAfterStepDown(vote.getTerm()));
        }

        @Override
        public void onRoleChange(Role role) {
            membership.scheduleRefresh();
            transfer.onRoleChange(role);
            earlyElection.restoreTimeout();
            readBarriers.onRoleChange();
        }

        @Override
        public void onConfigurationChange() {
            membership.scheduleRefresh();
        }

        @Override
        public void onCommit() {
            notifyFollowers();
        }

        @Override
        public void onFatalError(Throwable cause) {
            stopNode(cause);
        }

        @Override
        public ConsensusStatus statusOf(Role role) {
            return status(role);
        }
    }
}
