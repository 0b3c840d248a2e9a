/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.LogLoader;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.Applier.ApplyObserver;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.MemberChange;
import dev.nightjar.core.apply.OperationCounts;
import dev.nightjar.core.apply.Registries;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.auth.LoginObserver;
import dev.nightjar.core.cluster.AlarmRegistry;
import dev.nightjar.core.cluster.MemberRegistry;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.ResponseBudget;
import dev.nightjar.core.watch.WatchObserver;
import dev.nightjar.core.watch.WatchShard;
import dev.nightjar.core.watch.WatchableStore;
import dev.nightjar.core.watch.stats.WatchSurvey;
import dev.nightjar.server.node.Watchdog.StorageFault;
import dev.nightjar.server.node.datadir.DataDirectory;
import dev.nightjar.server.node.datadir.Identity;
import dev.nightjar.server.node.datadir.MemberDisk;
import dev.nightjar.server.node.datadir.NodeFiles;
import dev.nightjar.server.node.datadir.UnusableFilesException;
import dev.nightjar.server.node.maintenance.Defragmentation;
import dev.nightjar.server.node.maintenance.MaintenanceObserver;
import dev.nightjar.server.node.maintenance.StoreMaintenance.PhysicalCompaction;
import dev.nightjar.server.node.membership.LastTransfer;
import dev.nightjar.server.node.membership.SelfPublication;
import dev.nightjar.server.node.proposal.PendingWrite;
import dev.nightjar.server.node.proposal.RenewalRouter.Renewals;
import dev.nightjar.server.peer.Handshake;
import dev.nightjar.server.peer.PeerNetwork;
import dev.nightjar.server.peer.PeerQueries;
import io.netty.channel.EventLoop;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One member: its files, its log, its state and the threads between them. Any thread may call it, unless a method says
 * otherwise.
 *
 * <p>Writes go {@link #submit} → {@code ProposalBatcher} → {@code ProposalRouter} → {@link Consensus} of whoever leads
 * → {@link NodeStateMachine}; linearizable reads wait with {@link #afterReadBarrier}; everything else reads published
 * state.
 */
public final class Node implements AutoCloseable {
    private static final Duration SURVEY_TIMEOUT = Duration.ofSeconds(30);

    private final NodeParts parts;
    private volatile boolean closing;

    private Node(NodeParts parts) {
        this.parts = parts;
    }

    /**
     * Opens the files and starts to take part in the log.
     *
     * @param loops get a watch shard each
     * @param network to the other members; is to live longer than the node
     * @throws UnusableFilesException if the files cannot be used; nothing runs then
     */
    public static Node start(NodeSettings settings, List<EventLoop> loops, PeerNetwork network, NodeObservers observers)
            throws UnusableFilesException {
        return start(settings, loops, network, MemberDisk.REAL, observers);
    }

    /** The same on a disk that may be another than the machine's own. */
    public static Node start(
            NodeSettings settings, List<EventLoop> loops, PeerNetwork network, MemberDisk disk, NodeObservers observers)
            throws UnusableFilesException {
        NodeThreads threads = new NodeThreads();
        NodeFiles files = null;
        Node node = null;
        boolean begun = false;
        try {
            files = NodeFiles.open(
                    settings,
                    disk,
                    (directory, reserve) -> LogLoader.start(
                            consensusConfig(settings, directory, disk.log(reserve::makeRoom), observers)),
                    threads.maintenance());
            NodeParts parts = new NodeParts(settings, files, threads, network, observers);
            node = new Node(parts);
            new Housekeeping(parts).begin(loops);
            begun = true;
            return node;
        } finally {
            if (!begun) {
                undo(node, threads, files);
            }
        }
    }

    private static void undo(@Nullable Node node, NodeThreads threads, @Nullable NodeFiles files) {
        if (node != null) {
            node.close();
            return;
        }
        threads.close();
        if (files != null) {
            files.close();
        }
    }

    private static ConsensusConfig consensusConfig(
            NodeSettings settings, DataDirectory directory, FileSystem disk, NodeObservers observers) {
        return new ConsensusConfig(
                directory.identity().memberId(),
                settings.voters(),
                directory.wal(),
                directory.snapshots(),
                new ConsensusConfig.Timing(
                        settings.timing().election(), settings.timing().heartbeat()),
                ConsensusConfig.Limits.ofHeap(Runtime.getRuntime().maxMemory()),
                settings.fsync(),
                new ConsensusConfig.Instruments(System::nanoTime, observers.log(), disk));
    }

    /** Whether a member still takes part, see {@link dev.nightjar.consensus.Membership#needs}. */
    public boolean needs(MemberId member) {
        return parts.consensus.membership().needs(member);
    }

    /** Completes when the member cannot go on, with the reason: the process has to end. */
    public CompletableFuture<Throwable> stopped() {
        return parts.events.stopped();
    }

    /**
     * Tells all members this member's name and addresses, once there is a leader; completes when that is replicated
     * and, unless it is a learner, its vote counts. Tries again until then.
     *
     * @param clientUrls to advertise
     */
    @SuppressWarnings("FutureReturnValueIgnored") // the callback is the whole reaction
    public CompletableFuture<Void> publishSelf(List<String> clientUrls) {
        Member told = parts.settings.self().toBuilder()
                .setID(identity().memberId().value())
                .clearClientURLs()
                .addAllClientURLs(clientUrls)
                .build();
        SelfPublication self = new SelfPublication(
                told,
                this::submit,
                () -> isLearner() || parts.consensus.membership().isVoter(),
                parts.threads.ticker());
        parts.events
                .led()
                .thenCompose(_ -> parts.identityCheck.join())
                .thenRunAsync(self::begin, parts.threads.ticker());
        return self.published();
    }

    /** Hands a write to the log; on the write's loop. */
    public void submit(PendingWrite write) {
        write.subjectTo(parts.quota);
        parts.batcher.submit(write);
    }

    /** Hands a write of the member's own to the log; calls back on the ticker. */
    public void submit(CommandType type, byte[] body, Consumer<Result> then) {
        submit(PendingWrite.of(type, body, parts.threads.ticker(), then));
    }

    /**
     * Proposes a decision of the leader, which is appended in the given term or not at all; calls back on the ticker.
     */
    public void submitAsLeader(long term, CommandType type, byte[] body, Consumer<Result> then) {
        parts.leaderProposals.propose(term, List.of(PendingWrite.of(type, body, parts.threads.ticker(), then)));
    }

    /**
     * Calls back, on the loop, when everything acknowledged before this call can be read here; with an error if that
     * cannot be known. On the loop.
     */
    public void afterReadBarrier(Executor loop, Consumer<@Nullable ApiError> then) {
        parts.readBarrier.await(loop, then);
    }

    /** The same with a timeout other than the request timeout. */
    public void afterReadBarrier(Executor loop, Duration timeout, Consumer<@Nullable ApiError> then) {
        parts.readBarrier.await(loop, timeout, then);
    }

    /**
     * Whether a write of this cost is rejected because the store or the disks are full. If so, {@code rejected} gets
     * the error, which is {@link ApiError#NO_SPACE} only once the alarm is committed. Both happen on the loop.
     */
    public boolean rejectsForSpace(long costBytes, Executor loop, Consumer<ApiError> rejected) {
        return parts.quota.rejects(costBytes, loop, rejected);
    }

    /** Whether the disk of the store or of the log is full. */
    public boolean isDiskFull() {
        return parts.files.reserve().isFull();
    }

    /** Why this member cannot write, or null if it can. */
    public @Nullable StorageFault storageFault() {
        return parts.watchdog.fault();
    }

    /**
     * A place for a client of this loop to wait until history is gone, to be had before it asks for that; null if too
     * many wait.
     */
    public @Nullable PhysicalCompaction waitForCompaction(Executor loop) {
        return parts.maintenance.newCompactionWaiter(loop);
    }

    /**
     * Gives back all disk space that this member can do without. What lies in the file that is being written is had
     * only if the log takes an entry; if not, the rest is.
     *
     * @param done is called on a thread of the node: with null, or with what went wrong
     */
    public void defragment(Consumer<@Nullable Exception> done) {
        long begunNanos = System.nanoTime();
        parts.observer.defragmenting();
        new Defragmentation(parts.files, parts.events, parts.maintenance, parts.freshSnapshot(), parts.consensus)
                .begin(parts.threads.ticker(), this::submit, problem -> {
                    parts.observer.defragmented(System.nanoTime() - begunNanos);
                    done.accept(problem);
                });
    }

    /** Is told of hashes. */
    public MaintenanceObserver observer() {
        return parts.observer;
    }

    /** Where hashes are computed; refuses with an exception when too many wait. */
    public Executor hashes() {
        return parts.threads.hashes();
    }

    /** Whether long work is to be given up, as the member ends. */
    public boolean isClosing() {
        return closing;
    }

    /** The keys, for reading. */
    public MvccStore store() {
        return parts.files.store();
    }

    public MemberRegistry members() {
        return parts.registries.members();
    }

    public AlarmRegistry alarms() {
        return parts.registries.alarms();
    }

    /** The leases; any thread may renew them and look at them. */
    public Lessor lessor() {
        return parts.registries.lessor();
    }

    /** Creates the way into the log for the lease renewals of one event loop. */
    public Renewals openRenewals(Executor loop) {
        return parts.renewals.open(loop);
    }

    /** Leases that this member has ended for want of renewal. */
    public long expiredLeases() {
        return parts.leaseKeeper.expired();
    }

    /** Users and roles, and what they may do. */
    public Registries registries() {
        return parts.registries;
    }

    /** Where passwords are hashed and compared; refuses with an exception when too many wait. */
    public Executor passwords() {
        return parts.threads.passwords();
    }

    /** Runs a task again and again that may read files. */
    public void every(Duration pause, Runnable task) {
        parts.threads.readEvery(Math.max(1, pause.toMillis()), task);
    }

    /** The thread that compacts the store and merges its segments. */
    public ScheduledExecutorService maintenanceThread() {
        return parts.threads.maintenance();
    }

    /** The watch shard of a loop; its methods are for that loop only. */
    public WatchShard shardOf(EventLoop loop) {
        return parts.watchLoops.of(loop);
    }

    /** Looks at the watchers of all loops; any thread. See {@link WatchableStore#survey}. */
    public CompletableFuture<WatchSurvey> surveyWatches(int most) {
        return parts.threads.tasks().orTimeout(parts.watches.survey(most), SURVEY_TIMEOUT);
    }

    /** Watchers that a connection may have. */
    public int watchersPerConnection() {
        return parts.settings.watchLimits().stream().watchersPerConnection();
    }

    /** Where long reads run; refuses with an exception when too many wait. */
    public ExecutorService readers() {
        return parts.threads.readers();
    }

    /** Where long messages become JSON, and JSON long messages. */
    public Executor conversions() {
        return parts.threads.conversions();
    }

    /** Where metrics are collected; refuses with an exception when too many wait. */
    public Executor scrapes() {
        return parts.threads.scrapes();
    }

    /** Who this member is. */
    public Identity identity() {
        return parts.files.identity();
    }

    /** The check that peer connections have to pass. */
    public Handshake handshake() {
        return parts.identityCheck;
    }

    /** The store's limit in bytes. */
    public long quotaBytes() {
        return parts.settings.quotaBytes();
    }

    /** What results on their way to clients hold. */
    public ResponseBudget answers() {
        return parts.answers;
    }

    /** What was done to the keys. */
    public OperationCounts counts() {
        return parts.counts;
    }

    /** Hands leadership to another voter; completes when this member follows it. */
    public CompletableFuture<Void> transferLeadership(MemberId target) {
        return parts.consensus.transferLeadership(target);
    }

    /**
     * Since when, on the clock of {@link System#nanoTime}, there has been a connection to another member without a
     * break; 0 if there is none.
     */
    public long connectedSinceNanos(MemberId member) {
        return parts.network.connectedSinceNanos(member);
    }

    /** What this member asks others, and they it. */
    public PeerQueries queries() {
        return parts.queries;
    }

    /** Changes the membership; completes once the change has taken effect, or with {@link Result.Failed}. */
    public CompletableFuture<Result> changeMembers(MemberChange change) {
        return parts.membership.submit(change);
    }

    /** Where this member stands in the log. */
    public ConsensusStatus status() {
        return parts.consensus.status();
    }

    /** The current term; cheap. */
    public long term() {
        return parts.events.leadership().term();
    }

    /** Whether this member has no vote yet; cheap. */
    public boolean isLearner() {
        Member self = members().find(identity().memberId().value());
        return self == null ? parts.consensus.status().learner() : self.getIsLearner();
    }

    /** Whether lease renewals can reach a leader. A stalled follower still relays them, as that needs no disk. */
    public boolean canRenewLeases() {
        if (leaderKnown()) {
            return true;
        }
        MemberId leader = parts.consensus.status().leader();
        return leader != null && !leader.equals(identity().memberId());
    }

    /** Whether a leader is known and this member keeps up with it; cheap. */
    public boolean leaderKnown() {
        return parts.events.leadership().leader() != null && !parts.watchdog.isLeftBehind();
    }

    /** How often a leader has appeared, the first one included. */
    public long leaderChanges() {
        return parts.events.leaderChanges();
    }

    /** Linearizable reads that no leader has confirmed in time. */
    public long lateReads() {
        return parts.readBarrier.late().sum();
    }

    /** How often such a read had to ask a leader again. */
    public long repeatedReads() {
        return parts.readBarrier.repeated().sum();
    }

    /** Writes waiting for their result. */
    public int pendingWrites() {
        return parts.batcher.pending();
    }

    /** Whoever waits for history to be gone is told that the member stops; what is under way goes on. */
    public void stopWaiting() {
        parts.maintenance.failCompactionWaiters();
    }

    /** Lets another member lead, if there is one, before this one stops; waits for that. */
    public void handOver() {
        new LastTransfer(
                        parts.consensus,
                        identity().memberId(),
                        this::connectedSinceNanos,
                        parts.settings.requestTimeout())
                .make();
    }

    /** Stops: no further write is taken, what is in the log already is applied as far as it has come. */
    @Override
    public void close() {
        closing = true;
        parts.files.reserve().close();
        parts.maintenance.close();
        parts.membership.close();
        parts.batcher.close();
        parts.consensus.close();
        parts.router.close();
        parts.threads.close();
        parts.files.close();
    }

    /**
     * Who is told of a node's work.
     *
     * @param log of writes and syncs of the log
     * @param watch of streams, watchers and events
     * @param maintenance of the store's own work
     * @param apply of commands that were carried out
     * @param logins of users who log in, and of those who can no longer
     */
    public record NodeObservers(
            LogObserver log,
            WatchObserver watch,
            MaintenanceObserver maintenance,
            ApplyObserver apply,
            LoginObserver logins) {
        /** Nobody. */
        public static final NodeObservers NONE = new NodeObservers(
                LogObserver.NONE, WatchObserver.NONE, MaintenanceObserver.NONE, ApplyObserver.NONE, LoginObserver.NONE);
    }
}
