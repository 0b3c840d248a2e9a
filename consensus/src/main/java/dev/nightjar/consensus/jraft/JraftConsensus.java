/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.entity.EnumOutter.ErrorType;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.error.RaftException;
import com.alipay.sofa.jraft.rpc.RpcRequests;
import dev.nightjar.common.TaskRunner;
import dev.nightjar.common.ThreadTracker;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.consensus.Activity;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Membership;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.log.SegmentedLog;
import dev.nightjar.consensus.log.StateFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A member of a replicated log. Any thread; callbacks come on the engine's apply thread. */
public final class JraftConsensus implements Consensus {
    private static final Logger LOG = LoggerFactory.getLogger(JraftConsensus.class);

    /** Each member of the process gets its own group id, by which {@link JraftTasks} finds its threads. */
    private static final AtomicLong GROUPS = new AtomicLong();

    /** How long {@link #close} waits for the last proposals to be told that they failed. */
    private static final Duration CLOSE_LIMIT = Duration.ofSeconds(10);

    private final ConsensusConfig config;
    private final Transport transport;
    private final DurableIndex ownLog = new DurableIndex();
    private final JraftStateMachine driver;
    private final RequestReceiver receiver;
    private final ProposalWindow window;
    private final ProposalWindow urgentWindow;
    private final JraftNode node;
    private final MembersView members;
    private final ReadBarriers barriers;
    private final LeadershipTransfer transfer;
    private final SnapshotRequests snapshots;
    private final EarlyElection earlyElection;
    private final Membership membership;
    private final Eligibility eligibility;

    /** Short tasks that may wait for the engine's locks; never rejects one. */
    private final TaskRunner executor;

    private final ThreadTracker threads;

    /** Read-held while a proposal enters the engine, so that none enters after {@link #close} has begun. */
    private final ReentrantReadWriteLock gate = new ReentrantReadWriteLock();

    private volatile boolean stopped;
    private volatile List<Activity> activities = List.of();

    /** Set by the thread that starts. */
    private @Nullable SegmentedLog log;

    private boolean initialized;

    /** Engine's callbacks only. */
    private boolean led;

    private JraftConsensus(
            ConsensusConfig config, StateMachine stateMachine, Transport transport, ThreadTracker threads) {
        this.threads = threads;
        this.executor = new TaskRunner(threads, "nightjar-raft");
        this.config = config;
        this.transport = transport;
        this.driver = new JraftStateMachine(stateMachine, config.self(), ownLog, this::appliedStatus);
        this.eligibility = new Eligibility(
                System::nanoTime, Duration.ofMillis(config.timing().election().toMillis() / 2));
        this.receiver = new RequestReceiver(
                executor,
                config.environment().logObserver(),
                new CopyPace(driver::committedIndex),
                new ApplyBacklog(config.limits().backlogBytes(), this::engineAppliedIndex));
        this.window = new ProposalWindow(
                config.limits().proposalsInFlight(), config.limits().proposalBytesInFlight());
        this.urgentWindow = new ProposalWindow(
                ConsensusConfig.Limits.MAX_URGENT_PROPOSALS_IN_FLIGHT,
                config.limits().proposalBytesInFlight());
        PeerId self = PeerIds.peerOf(config.self());
        this.node = new JraftNode("nightjar-" + GROUPS.incrementAndGet(), self, executor);
        this.members = new MembersView(node, self, executor);
        Duration limit = config.timing().election().plus(config.timing().election());
        this.barriers = new ReadBarriers(node, driver, members, executor, this::isStopped, limit);
        this.transfer = new LeadershipTransfer(node, executor, limit);
        this.snapshots = new SnapshotRequests(node, driver, executor, this::isStopped);
        this.earlyElection = new EarlyElection(node, driver, members, receiver, executor, config.timing());
        this.membership = new JraftMembership(
                node, members, executor, () -> driver.role().leader(), this::lackWhenVoting, this::isStopped);
    }

    /** Loads JRaft's message classes and its node. */
    public static void preload() {
        var _ = RpcRequests.getDescriptor();
        var _ = NodeImpl.TIMER_FACTORY;
    }

    /** Loads the log and starts a member. */
    public static Consensus start(ConsensusConfig config, StateMachine stateMachine, Transport transport)
            throws IOException {
        return start(LogLoader.start(config), stateMachine, transport);
    }

    /** Starts a member; see {@link JraftConsensus#start}. */
    public static Consensus start(LogLoader log, StateMachine stateMachine, Transport transport) throws IOException {
        try (log) {
            ConsensusConfig config = log.config();
            FileSystem voteFiles = config.environment().fileSystem();
            voteFiles.createDirectoriesDurably(config.snapshotDirectory());
            return start(log, stateMachine, transport, voteFiles);
        }
    }

    /** Starts a member on given file systems for log and vote. */
    static Consensus start(
            ConsensusConfig config,
            StateMachine stateMachine,
            Transport transport,
            FileSystem logFiles,
            FileSystem voteFiles)
            throws IOException {
        try (LogLoader log = LogLoader.start(config, logFiles)) {
            return start(log, stateMachine, transport, voteFiles);
        }
    }

    private static Consensus start(LogLoader log, StateMachine stateMachine, Transport transport, FileSystem voteFiles)
            throws IOException {
        JraftConsensus consensus = new JraftConsensus(log.config(), stateMachine, transport, log.threads());
        boolean started = false;
        try {
            consensus.open(log, voteFiles, stateMachine);
            started = true;
            return consensus;
        } finally {
            if (!started) {
                consensus.close();
            }
        }
    }

    private void open(LogLoader opening, FileSystem voteFiles, StateMachine stateMachine) throws IOException {
        VoteStorage vote = VoteStorage.open(
                new StateFile(voteFiles, config.snapshotDirectory().resolve("vote"), config.fsync()), driver::failing);
        driver.resumeAt(vote.getTerm());
        LogLoader.Opened found = opening.finish();
        SegmentedLog opened = found.log();
        log = opened;
        ownLog.open(opened::lastIndex, opened::lastTerm);
        vote.check(opened);
        SnapshotFiles.check(config.snapshotDirectory(), opened.firstIndex());
        StateMachine.Applied applied = stateMachine.lastApplied();
        long snapshotIndex = SnapshotFiles.latestIndex(config.snapshotDirectory());
        AppliedStateGuard.checkLog(applied, opened, snapshotIndex);
        receiver.guardWith(new AppliedStateGuard(stateMachine::lastApplied, vote::getTerm, this::fail)::admit);
        long patience = config.timing().election().toMillis();
        CommitNotifier commitNews = new CommitNotifier(
                (follower, news) -> {
                    var _ = RequestSender.send(transport, follower, Transport.Channel.LOG, news, patience);
                },
                () -> {
                    var _ = barriers.next(); // which is a round of heartbeats
                });
        MemberOptions options = JraftOptions.of(config, transport, commitNews, executor);
        long minLastIndex = applied.index() > snapshotIndex ? applied.index() : 0;
        LogStorageAdapter storage = new LogStorageAdapter(
                opened, found.configurations(), driver::failing, members, ownLog::onAppend, minLastIndex);
        options.setServiceFactory(new StorageFactory(storage, vote, stateMachine));
        activities = List.of(storage.activity(), vote.activity(), driver.activity());
        options.setSendFilter(eligibility::canSend);
        receiver.setFilter(eligibility::canReceive);
        options.setClosed(executor::isClosed);
        options.setFsm(driver);
        driver.connect(this::roleChanged, members::refreshSoon, commitNews::committed, this::stop);
        transport.start(receiver);
        if (!initialize(options)) {
            Throwable cause = driver.failure();
            throw new IOException(
                    "the consensus engine did not start" + (cause == null ? "" : ": " + cause.getMessage()), cause);
        }
        members.read();
        if (members.isLearner()) {
            node.startElectionTimer();
        }
        receiver.open(new SnapshotMemory(node, driver::snapshot), this::takeHere, earlyElection::onPeerExit);
        earlyElection.start(opened);
    }

    private boolean initialize(MemberOptions options) throws IOException {
        try {
            boolean running = ScopedValue.where(JraftTasks.OWNER, new JraftTasks.Owner(threads, executor))
                    .call(() -> node.init(options));
            initialized = true;
            return running;
        } catch (RuntimeException e) {
            throw new IOException("the consensus engine did not start", e);
        }
    }

    private void roleChanged(Role role) {
        if (led && !role.leading()) {
            executor.execute(() -> node.ledUntil(role.term()));
        }
        led = role.leading();
        members.refresh();
        transfer.onRoleChange(role);
        earlyElection.restoreTimeout();
        if (role.leader() != null) {
            barriers.onLeaderChange();
        }
    }

    /**
     * Of a new term the engine makes a note on the disk, so only a leader that is known already is heard here; one that
     * is elected again without this member may cause such a note.
     */
    private boolean takeHere(MemberId from, Runnable request) {
        return eligibility.isEligible() && from.equals(driver.role().leader()) && node.tryHere(request);
    }

    private void fail(Throwable cause) {
        driver.failing(cause);
        executor.execute(() -> stop(cause)); // the caller may be an event loop that holds JRaft's lock
    }

    private void stop(Throwable cause) {
        node.onError(new RaftException(
                ErrorType.ERROR_TYPE_STATE_MACHINE, RaftError.ESTATEMACHINE, "%s", String.valueOf(cause.getMessage())));
    }

    @Override
    public void propose(ByteBuffer command, long term, Proposal proposal) {
        int size = command.remaining();
        if (size > config.limits().maxEntryBytes()) {
            throw new IllegalArgumentException("command of " + size + " bytes; the limit is "
                    + config.limits().maxEntryBytes());
        }
        ProposalFailure refusal = tryPropose(command.slice(), term, proposal);
        if (refusal != null) {
            executor.execute(() -> proposal.failed(refusal));
        }
    }

    private @Nullable ProposalFailure tryPropose(ByteBuffer command, long term, Proposal proposal) {
        int size = command.remaining();
        gate.readLock().lock();
        try {
            if (isStopped()) {
                return ProposalFailure.STOPPED;
            }
            Role role = driver.role();
            if (!role.leading() || role.term() != term || !eligibility.isEligible()) {
                return ProposalFailure.NOT_LEADER;
            }
            ProposalWindow share = proposal.isUrgent() ? urgentWindow : window;
            if (!share.tryAcquire(size)) {
                return ProposalFailure.OVERLOADED;
            }
            node.propose(new Task(command, new ProposalClosure(proposal, size, share), term));
            return null;
        } finally {
            gate.readLock().unlock();
        }
    }

    /** How many entries a new voter may lack when its vote begins to count: all writes wait until it has them. */
    private int lackWhenVoting() {
        SegmentedLog entries = log;
        return entries == null ? 1 : RecentEntries.count(entries);
    }

    /** An engine that has stopped does not tell; it refuses all entries by itself. */
    private long engineAppliedIndex() {
        return node.getNodeState().isActive() ? node.getLastAppliedLogIndex() : 0;
    }

    private boolean isStopped() {
        return stopped || driver.failure() != null;
    }

    @Override
    public CompletableFuture<Long> readBarrier(Duration limit) {
        return isStopped() ? stoppedFuture() : executor.orTimeout(barriers.next(), limit);
    }

    @Override
    public List<Activity> activities() {
        return activities;
    }

    @Override
    public void setEligible(boolean eligible) {
        eligibility.set(eligible);
    }

    @Override
    public ConsensusStatus status() {
        Role role = driver.role();
        // Role changes queue behind entries, so a blocked apply thread never reports that leadership has ended.
        boolean deposed = role.leading() && (!eligibility.isEligible() || node.getNodeState() != State.STATE_LEADER);
        return status(deposed ? new Role(role.term(), null, false) : role);
    }

    /** The status with the role that the apply thread saw last. */
    private ConsensusStatus appliedStatus() {
        return status(driver.role());
    }

    private ConsensusStatus status(Role role) {
        long applied = driver.appliedIndex();
        return new ConsensusStatus(
                role.term(),
                role.leader(),
                role.leading(),
                members.isLearner(),
                Math.max(driver.committedIndex(), applied),
                applied,
                driver.snapshot().getIndex());
    }

    @Override
    public CompletableFuture<Void> transferLeadership(MemberId target) {
        return isStopped() ? stoppedFuture() : transfer.transferTo(target);
    }

    @Override
    public Membership membership() {
        return membership;
    }

    @Override
    public CompletableFuture<Long> snapshot() {
        return isStopped() ? stoppedFuture() : snapshots.next();
    }

    private static <T> CompletableFuture<T> stoppedFuture() {
        return CompletableFuture.failedFuture(
                new ConsensusException(ProposalFailure.STOPPED, "this member has stopped"));
    }

    @Override
    public void close() {
        gate.writeLock().lock();
        try {
            if (stopped) {
                return;
            }
            stopped = true;
        } finally {
            gate.writeLock().unlock();
        }
        receiver.close();
        earlyElection.close();
        boolean interrupted = Thread.interrupted(); // it would keep JRaft from stopping its threads
        try {
            // A leader tells the best follower to take over, so the transport goes last.
            node.shutdown();
            if (initialized) {
                node.join();
            }
            if (!window.awaitEmpty(CLOSE_LIMIT) || !urgentWindow.awaitEmpty(CLOSE_LIMIT)) {
                LOG.warn("proposals were left without an answer");
            }
        } catch (InterruptedException e) {
            interrupted = true;
        } finally {
            transport.close();
            closeLog();
            executor.close();
            threads.join();
            JraftTasks.unregister(node.getGroupId());
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void closeLog() {
        SegmentedLog opened = log;
        if (opened != null) {
            try {
                opened.close();
            } catch (IOException e) {
                LOG.warn("could not close the consensus log", e);
            }
        }
    }
}
