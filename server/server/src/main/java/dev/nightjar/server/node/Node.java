/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import static dev.nightjar.server.node.NodeThreads.repeat;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.api.v1.BackupStatus;
import dev.nightjar.api.v1.MemberStatus;
import dev.nightjar.common.Supervisor;
import dev.nightjar.common.TaskRunner;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.Applier;
import dev.nightjar.core.apply.Applier.ApplyObserver;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.MemberChange;
import dev.nightjar.core.apply.OperationCounts;
import dev.nightjar.core.apply.Registries;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.auth.LoginListener;
import dev.nightjar.core.cluster.AlarmRegistry;
import dev.nightjar.core.cluster.MemberRegistry;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.ResponseBudget;
import dev.nightjar.core.storage.CorruptStoreException;
import dev.nightjar.core.watch.WatchObserver;
import dev.nightjar.core.watch.WatchableStore;
import dev.nightjar.core.watch.stats.WatchStats;
import dev.nightjar.server.budget.ResourceBudget;
import dev.nightjar.server.node.Watchdog.StorageFault;
import dev.nightjar.server.node.datadir.Corruption;
import dev.nightjar.server.node.datadir.DataDirectory;
import dev.nightjar.server.node.datadir.Identity;
import dev.nightjar.server.node.datadir.IdentityCheck;
import dev.nightjar.server.node.datadir.MemberDisk;
import dev.nightjar.server.node.datadir.NodeFiles;
import dev.nightjar.server.node.datadir.UnusableFilesException;
import dev.nightjar.server.node.maintenance.AutoCompaction;
import dev.nightjar.server.node.maintenance.AutoDisarm;
import dev.nightjar.server.node.maintenance.CompactionWaiters.CompactionWaiter;
import dev.nightjar.server.node.maintenance.Defragmenter;
import dev.nightjar.server.node.maintenance.MaintenanceObserver;
import dev.nightjar.server.node.maintenance.QuotaUsage;
import dev.nightjar.server.node.maintenance.RetentionLimiter;
import dev.nightjar.server.node.maintenance.SnapshotTrigger;
import dev.nightjar.server.node.maintenance.SpaceReclaimer;
import dev.nightjar.server.node.maintenance.StateGrowth;
import dev.nightjar.server.node.maintenance.StateLimit;
import dev.nightjar.server.node.maintenance.StoreMaintenance;
import dev.nightjar.server.node.maintenance.StoreQuota;
import dev.nightjar.server.node.membership.MemberLifecycle;
import dev.nightjar.server.node.membership.MemberStatusCollector;
import dev.nightjar.server.node.membership.MembershipReconciler;
import dev.nightjar.server.node.membership.MembershipRequests;
import dev.nightjar.server.node.membership.ReplicaRole;
import dev.nightjar.server.node.proposal.ClusterClock;
import dev.nightjar.server.node.proposal.LeaseExpirer;
import dev.nightjar.server.node.proposal.PendingProposals;
import dev.nightjar.server.node.proposal.PendingWrite;
import dev.nightjar.server.node.proposal.Proposer;
import dev.nightjar.server.node.proposal.ReadBarrier;
import dev.nightjar.server.node.proposal.RenewalRouter;
import dev.nightjar.server.node.proposal.RenewalRouter.LeaseRenewer;
import dev.nightjar.server.peer.Handshake;
import dev.nightjar.server.peer.PeerNetwork;
import dev.nightjar.server.peer.PeerQueries;
import dev.nightjar.server.peer.RaftTransport;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import io.netty.channel.EventLoop;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A running cluster member, the counterpart of etcd's {@code EtcdServer}. It wires the components together. The RPC
 * services receive only the components and interfaces that they need.
 *
 * <p>Writes go through {@link #submit} into the Raft log and are applied by {@link NodeStateMachine}. Linearizable
 * reads wait at the {@link ReadBarrier}; all reads then use the published state directly. Thread-safe. A method that
 * takes an event loop must be called on it, and calls back there.
 */
public final class Node implements WritePath, RaftStatus, ClusterAdmin, MemberAdmin, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Node.class);
    private static final Duration WATCH_STATS_TIMEOUT = Duration.ofSeconds(30);

    /** The period of most background checks; short compared with an election and with the shortest lease. */
    private static final long TICK_MILLIS = 100;

    private static final long TIMEOUT_CHECK_MILLIS = 500;

    /** Lets the request that found corruption receive its error before the member stops. */
    private static final long CORRUPTION_STOP_DELAY_MILLIS = 250;

    private static final StorageFault REPLICA_OUT_OF_MEMORY =
            new StorageFault("the data exceeds this read replica's memory limit", false);

    private final NodeSettings settings;
    private final NodeFiles files;
    private final NodeThreads threads;
    private final PeerNetwork network;
    private final PeerQueries queries;
    private final MaintenanceObserver observer;
    private final CompletableFuture<Throwable> stopped = new CompletableFuture<>();
    private final ResponseBudget responseBudget;
    private final Registries registries;
    private final WatchableStore watches;
    private final WatchShards watchShards;
    private final StoreMaintenance maintenance;
    private final NodeEvents events;
    private final OperationCounts counts;
    private final NodeStateMachine stateMachine;
    private final Consensus consensus;
    private final IdentityCheck identityCheck;
    private final Watchdog watchdog;
    private final CommitMonitor commits;
    private final ReadBarrier readBarrier;
    private final StateLimit stateLimit;
    private final StoreQuota quota;
    private final RetentionLimiter retentionLimiter;
    private final ClusterClock clock;
    private final Proposer proposer;
    private final AutomaticActionObserver automaticActions;
    private final LeaseExpirer leaseExpirer;
    private final RenewalRouter renewals;
    private final Defragmenter defragmenter;
    private final MembershipReconciler reconciler;
    private final MembershipRequests membership;
    private final MemberLifecycle lifecycle;
    private final ReplicaRole replicaRole;
    private final MemberStatusCollector memberStatuses;
    private volatile boolean closing;
    private volatile @Nullable Supplier<BackupStatus> backupStatus;

    /** The receivers of a node's metrics. */
    public record Observers(
            LogObserver log,
            WatchObserver watch,
            MaintenanceObserver maintenance,
            ApplyObserver apply,
            LoginListener logins,
            AutomaticActionObserver automaticActions) {}

    /**
     * Opens the data directory and joins the Raft group.
     *
     * @param eventLoops the event loops that serve clients; each gets a watch shard
     * @param network must outlive the node
     * @throws UnusableFilesException if the member's files cannot be used; nothing is left running
     */
    public static Node start(
            NodeSettings settings,
            List<EventLoop> eventLoops,
            PeerNetwork network,
            MemberDisk disk,
            Observers observers)
            throws UnusableFilesException {
        NodeThreads threads = new NodeThreads();
        NodeFiles files = null;
        Node node = null;
        boolean started = false;
        try {
            DataDirectory directory =
                    DataDirectory.open(settings.dataDirectory(), settings.logDirectory(), settings.identity());
            files = NodeFiles.open(
                    directory,
                    disk,
                    logFiles -> consensusConfig(settings, directory, logFiles, observers),
                    threads.maintenance,
                    new NodeFiles.StoreLimits(settings.quotaBytes(), settings.budget()));
            node = new Node(settings, files, threads, network, observers);
            node.startBackgroundTasks();
            eventLoops.forEach(node.watchShards::open);
            started = true;
            return node;
        } finally {
            if (node == null) {
                threads.close();
                if (files != null) {
                    files.close();
                }
            } else if (!started) {
                node.close();
            }
        }
    }

    private static ConsensusConfig consensusConfig(
            NodeSettings settings, DataDirectory directory, FileSystem disk, Observers observers) {
        return new ConsensusConfig(
                directory.identity().memberId(),
                settings.voters(),
                directory.wal(),
                directory.snapshots(),
                settings.timing(),
                ConsensusConfig.Limits.withBacklog(settings.budget().backlogBytes()),
                settings.fsync(),
                new ConsensusConfig.Environment(System::nanoTime, observers.log(), disk));
    }

    private Node(NodeSettings settings, NodeFiles files, NodeThreads threads, PeerNetwork network, Observers observers)
            throws UnusableFilesException {
        this.settings = settings;
        this.responseBudget = new ResponseBudget(
                () -> pool().used(Resource.HEAP, Use.CURSORS) + Math.max(0, pool().free(Resource.HEAP)) / 2);
        this.files = files;
        this.threads = threads;
        this.network = network;
        this.observer = observers.maintenance();
        this.automaticActions = observers.automaticActions();
        MemberId self = files.identity().memberId();
        MvccStore store = files.store();
        TaskRunner tasks = threads.tasks;
        ScheduledExecutorService ticker = threads.ticker;
        Duration election = settings.timing().election();
        Proposer.Timeouts timeouts = new Proposer.Timeouts(election, settings.requestTimeout());

        // The state machine.
        registries = new Registries(store, files.takeLeases(), observers.logins());
        Lessor lessor = registries.lessor();
        MemberRegistry members = registries.members();
        maintenance = newMaintenance();
        retentionLimiter = new RetentionLimiter(maintenance::hasCompactionWaiters);
        events = new NodeEvents(
                self, lessor, maintenance, start -> files.peerIdentities().onTermStarted(start), stopped);
        watches = new WatchableStore(store.changes(), settings.watchLimits(), observers.watch());
        watchShards = new WatchShards(watches, threads.history, retentionLimiter, events::onError);
        Applier applier = new Applier(store, watches, registries, responseBudget, observers.apply());
        counts = applier.counts();
        var pending = new PendingProposals(self, ThreadLocalRandom.current().nextLong(), responseBudget);
        stateMachine = new NodeStateMachine(store, applier, pending, events, threads.maintenance, observer);

        // Raft. Entries are applied from here on, so the state machine must not depend on anything that is created
        // below.
        consensus = files.startConsensus(members, stateMachine, new RaftTransport(network));
        identityCheck = new IdentityCheck(
                self,
                files.peerIdentities(),
                members,
                events::leader,
                consensus.membership()::isRequired,
                stateMachine::lastApplied,
                () -> store.publishedRevision() <= 1
                        && registries.auth().view().revision() <= 1
                        && lessor.all().isEmpty(),
                events::onError);
        queries = new PeerQueries(network, tasks);
        watchdog = new Watchdog(self, consensus, queries, files.reserve()::isFull, election);

        // Reads and writes.
        readBarrier = new ReadBarrier(consensus, tasks, stopped::isDone, settings.requestTimeout());
        stateLimit = new StateLimit(self, store, registries, pool(), budget().limitsIndex(), queries);
        quota = newQuota();
        var limits = new Proposer.Limits(timeouts, budget().backlogBytes());
        clock = new ClusterClock(self, settings.clock(), members::all, network, store::times);
        var clocks = new Proposer.Clocks(lessor::timestamp, clock);
        proposer = new Proposer(pending, consensus, clocks, network, tasks, ticker, limits, quota);
        leaseExpirer = new LeaseExpirer(lessor, System::nanoTime, proposer::submitAsLeader, ticker);
        renewals = new RenewalRouter(lessor, consensus, proposer, queries, tasks, election);
        commits = new CommitMonitor(consensus, queries, this::isWaitingForCommits, election.plus(election));
        defragmenter = new Defragmenter(files, maintenance, consensus, proposer, ticker, tasks, observer);

        // Membership.
        ThreadFactory worker = threads.named("nightjar-membership");
        long limit = settings.replicas().limit();
        reconciler = new MembershipReconciler(self, consensus, members, network, proposer, worker, election, limit);
        membership = new MembershipRequests(self, consensus, members, network, queries, reconciler, tasks, timeouts);
        lifecycle = new MemberLifecycle(identity(), consensus, members, network, proposer, ticker, stopped::complete);
        replicaRole = new ReplicaRole(self, settings.replicas().requested(), members, membership, ticker);
        memberStatuses = new MemberStatusCollector(self, members::all, queries, this::localStatus, System::nanoTime);
    }

    private StoreMaintenance newMaintenance() {
        long self = files.identity().memberId().value();
        return new StoreMaintenance(
                store(),
                () -> QuotaUsage.of(store(), quotaBytes(), registries.members().isReplica(self)),
                threads.maintenance,
                settings.compaction(),
                stopped::complete,
                files.reserve()::lend,
                System::nanoTime,
                observer);
    }

    private StoreQuota newQuota() {
        return new StoreQuota(
                files,
                maintenance::isMerging,
                registries,
                readBarrier,
                write -> submit(observed(write)),
                watchdog::isClusterOutOfSpace,
                threads.tasks,
                new StoreQuota.Limits(quotaBytes(), stateLimit));
    }

    private void startBackgroundTasks() {
        MvccStore store = store();
        ScheduledExecutorService ticker = threads.ticker;
        threads.prestart();
        Supervisor supervisor = Supervisor.current();
        supervisor.onFailure(events::onError);
        var _ = stopped.thenAccept(supervisor::fail);
        Supervisor.observe(stopped.thenRun(proposer::close)); // a failed member rejects writes even before it is closed
        Supervisor.observe(store.corruption().thenAccept(this::onCorruption));

        events.setSnapshotTrigger(new SnapshotTrigger(
                settings.snapshotCount(),
                status().snapshotIndex(),
                reconciler::isLogNeededByFollower,
                files.reserve()::sampledUsableBytes,
                stateMachine::snapshotCopyBytes,
                consensus::snapshot));
        maintenance.start();
        new SpaceReclaimer(
                        files.reserve(),
                        maintenance::isMerging,
                        store::sizeBytes,
                        defragmenter::forceSnapshot,
                        consensus::snapshot)
                .start(threads.maintenance);
        new AutoCompaction(
                        settings.compaction(),
                        ticker,
                        System::nanoTime,
                        store::publishedRevision,
                        events::isLeader,
                        this::submitAutomatically,
                        new AutoCompaction.StoredTimes(
                                clock::millis,
                                millis -> CompletableFuture.supplyAsync(
                                        () -> store.findRevision(millis), threads.maintenance)))
                .start();

        long watchdogMillis = watchdog.interval().toMillis();
        repeat(threads.watchdog, watchdogMillis, watchdog::tick);
        repeat(threads.watchdog, watchdogMillis, commits::tick);
        repeat(threads.directoryCheck, TICK_MILLIS, files::checkDirectories);
        repeat(
                ticker,
                watchdogMillis,
                () -> quota.checkAdditions(counts.puts.sum() + counts.leasesGranted.sum(), ticker));
        repeat(ticker, TICK_MILLIS, this::updateMemoryUse);
        repeat(ticker, TICK_MILLIS, () -> quota.checkReaders(retentionLimiter));
        repeat(ticker, TIMEOUT_CHECK_MILLIS, proposer::expirePending);
        repeat(ticker, TICK_MILLIS, proposer::retryPending);
        repeat(ticker, TICK_MILLIS, leaseExpirer::tick);
        repeat(ticker, TICK_MILLIS, reconciler::tick);
        repeat(ticker, TICK_MILLIS, lifecycle::tick);
        repeat(ticker, TIMEOUT_CHECK_MILLIS, clock::checkSkew);

        AutoDisarm.serveHeadroom(queries, quota);
        if (settings.autoDisarm()) {
            var autoDisarm = new AutoDisarm(
                    identity().memberId(),
                    registries,
                    quota,
                    this::defragmentAutomatically,
                    readBarrier,
                    queries,
                    this::submitAutomatically,
                    ticker);
            repeat(ticker, AutoDisarm.TICK_MILLIS, () -> autoDisarm.tick(store.compactedRevision()));
        }
    }

    /** Tells the pool what the server holds. The cache of recent changes shrinks when it exceeds the free memory. */
    private void updateMemoryUse() {
        stateLimit.tick();
        long unreservedBytes = Math.max(0, responseBudget.usedBytes() - pool().used(Resource.HEAP, Use.CURSORS));
        pool().setServerUse(
                        Resource.HEAP, Use.CACHES, watches.limitHistory(pool().free(Resource.HEAP)) + unreservedBytes);
    }

    /** Stops only this member, because a {@code CORRUPT} alarm would block writes on the healthy members too. */
    private void onCorruption(CorruptStoreException cause) {
        LOG.atError()
                .addKeyValue("path", cause.file())
                .addKeyValue("offset", cause.offset())
                .addKeyValue("error", cause.description())
                .addKeyValue("remedy", Corruption.REMEDY)
                .log("found corrupt data; stopping this member");
        var _ = threads.ticker.schedule(
                () -> events.onError(cause), CORRUPTION_STOP_DELAY_MILLIS, TimeUnit.MILLISECONDS);
    }

    // ---- Life cycle

    /** Replicates this member's name and client URLs once there is a leader; completes when it is ready to serve. */
    public CompletableFuture<Void> publish(List<String> clientUrls) {
        Member attributes = settings.self().toBuilder()
                .setID(identity().memberId().value())
                .clearClientURLs()
                .addAllClientURLs(clientUrls)
                .build();
        return replicaRole
                .validate()
                .thenCompose(_ -> events.firstLeader())
                .thenCompose(_ -> identityCheck.markJoined())
                .thenCompose(_ -> replicaRole.acquire())
                .thenComposeAsync(_ -> lifecycle.publish(attributes), threads.ticker)
                .thenRun(replicaRole::log);
    }

    /** Completes with the cause when the member has failed or was removed. The caller must then close it. */
    public CompletableFuture<Throwable> stopped() {
        return stopped;
    }

    /** Fails the calls that wait for a physical compaction, which would delay a shutdown. */
    public void failCompactionWaiters() {
        maintenance.failCompactionWaiters();
    }

    /** Transfers leadership before a shutdown, if possible. Blocks for at most the request timeout. */
    public void tryTransferLeadership() {
        lifecycle.tryTransferLeadership(settings.requestTimeout());
    }

    @Override
    public boolean isClosing() {
        return closing;
    }

    /** Stops the member and closes its files. Writes that have not been applied fail with {@link ApiError#STOPPED}. */
    @Override
    public void close() {
        closing = true;
        Supervisor.runAll(
                files.reserve()::close,
                maintenance::close,
                membership::close,
                proposer::stopAccepting,
                stateMachine::abortSnapshots,
                consensus::close,
                proposer::close,
                threads::close,
                files::close);
    }

    // ---- Reads and writes

    public ReadPath reads() {
        return new ReadPath(readBarrier, store(), responseBudget, threads.readers, threads.coldReaders);
    }

    @Override
    public void submit(PendingWrite write, StateGrowth growth) {
        ApiError error = stateLimit.admit(write, growth);
        if (error == null) {
            proposer.submitForClient(write);
        } else {
            write.fail(error);
        }
    }

    public ResourcePool pool() {
        return settings.pool();
    }

    /** Proposes a command of this member; calls back on the ticker. */
    public void submit(CommandType type, byte[] body, Consumer<Result> callback) {
        submit(observed(PendingWrite.of(type, body, threads.ticker, callback)));
    }

    /** Proposes a command that is appended in the given term or not at all; calls back on the ticker. */
    public void submitAsLeader(long term, CommandType type, byte[] body, Consumer<Result> callback) {
        proposer.submitAsLeader(term, List.of(PendingWrite.of(type, body, threads.ticker, callback)));
    }

    public RetentionLimiter retentionLimiter() {
        return retentionLimiter;
    }

    @Override
    public StoreQuota.@Nullable SpaceRequest requestSpace(long costBytes) {
        return quota.requestSpace(costBytes);
    }

    /** See {@link RenewalRouter#newRenewer}. */
    public LeaseRenewer newLeaseRenewer(Executor eventLoop) {
        return renewals.newRenewer(eventLoop);
    }

    @Override
    public @Nullable CompactionWaiter newCompactionWaiter(Executor eventLoop) {
        return maintenance.newCompactionWaiter(eventLoop);
    }

    @Override
    public void defragment(Consumer<@Nullable Exception> callback) {
        defragmenter.defragment(events.leader() != null, callback);
    }

    /** Like {@link #defragment}, for a defragmentation that no client has requested. */
    public void defragmentAutomatically(Consumer<@Nullable Exception> callback) {
        defragment(failure -> {
            automaticActions.onDefragmented(failure);
            callback.accept(failure);
        });
    }

    /** Submits a command that no client has requested. */
    private void submitAutomatically(PendingWrite write) {
        proposer.submit(observed(write));
    }

    private PendingWrite observed(PendingWrite write) {
        return write.observedBy((body, result) -> automaticActions.onCommand(write.type(), body, result));
    }

    // ---- Replicated state

    public MvccStore store() {
        return files.store();
    }

    public Registries registries() {
        return registries;
    }

    public MemberRegistry members() {
        return registries.members();
    }

    public AlarmRegistry alarms() {
        return registries.alarms();
    }

    public Lessor lessor() {
        return registries.lessor();
    }

    public WatchShards watchShards() {
        return watchShards;
    }

    // ---- Cluster

    @Override
    public Identity identity() {
        return files.identity();
    }

    @Override
    public ConsensusStatus status() {
        return consensus.status();
    }

    /** Returns the term of the last leadership change; cheaper than {@link #status}. */
    public long term() {
        return events.term();
    }

    @Override
    public boolean isLearner() {
        return lifecycle.isLearner();
    }

    public boolean isReadReplica() {
        return members().isReplica(identity().memberId().value());
    }

    @Override
    public boolean isOrdinaryLearner() {
        return isLearner() && !isReadReplica();
    }

    @Override
    public boolean hasLeader() {
        return events.leader() != null && !watchdog.isLeftBehind();
    }

    /** Returns whether renewals can reach a leader. A stalled follower still relays them, as that needs no disk. */
    public boolean canRenewLeases() {
        if (hasLeader()) {
            return true;
        }
        MemberId leader = status().leader();
        return leader != null && !leader.equals(identity().memberId());
    }

    /** See {@link dev.nightjar.consensus.Membership#isRequired}. */
    public boolean isRequired(MemberId member) {
        return consensus.membership().isRequired(member);
    }

    @Override
    public CompletableFuture<Result> changeMembers(MemberChange change) {
        return membership.submit(change);
    }

    @Override
    public CompletableFuture<Void> transferLeadership(MemberId target) {
        return consensus.transferLeadership(target);
    }

    @Override
    public long connectedSinceNanos(MemberId member) {
        return network.connectedSinceNanos(member);
    }

    @Override
    public CompletableFuture<Map<MemberId, MemberStatus>> memberStatuses() {
        return memberStatuses.collect();
    }

    /** Adds the state of the continuous backup to this member's status. */
    public void setBackupStatus(Supplier<BackupStatus> status) {
        backupStatus = status;
    }

    private MemberStatus localStatus() {
        MemberStatus.Builder status = MemberStatus.newBuilder();
        Supplier<BackupStatus> backup = backupStatus;
        if (backup != null) {
            status.setBackup(backup.get());
        }
        return status.setRevision(store().publishedRevision())
                .setAppliedIndex(status().appliedIndex())
                .setDbSize(store().sizeBytes())
                .setDbSizeQuota(reportedQuotaBytes())
                .build();
    }

    public ClusterClock clock() {
        return clock;
    }

    public PeerQueries queries() {
        return queries;
    }

    /** Returns the check that peer connections must pass. */
    public Handshake handshake() {
        return identityCheck;
    }

    // ---- Limits, health and metrics

    public long quotaBytes() {
        return settings.quotaBytes();
    }

    @Override
    public long reportedQuotaBytes() {
        return quotaBytes() == Long.MAX_VALUE ? -1 : quotaBytes();
    }

    public ResourceBudget budget() {
        return settings.budget();
    }

    /** Returns whether the disk of the store or of the log is full. */
    public boolean isDiskFull() {
        return files.reserve().isFull();
    }

    /** Returns a recent sample of the free disk space. */
    public long usableDiskBytes() {
        return files.reserve().sampledUsableBytes();
    }

    /** Returns why this member cannot write, or null if it can. */
    public @Nullable StorageFault storageFault() {
        return stateLimit.isReplicaOutOfMemory() ? REPLICA_OUT_OF_MEMORY : watchdog.fault();
    }

    /** Completes with an error text if writes are pending and none is being committed, and otherwise with null. */
    public CompletableFuture<@Nullable String> checkCommits() {
        return commits.check();
    }

    /** A full disk is reported separately, in a way that probes can exclude. */
    private boolean isWaitingForCommits() {
        return !isDiskFull() && (consensus.hasPendingProposals() || proposer.pendingWrites() > 0);
    }

    /** See {@link WatchableStore#collectStats}. */
    public CompletableFuture<WatchStats> watchStats(int maxWatchers) {
        return threads.tasks.orTimeout(watches.collectStats(maxWatchers), WATCH_STATS_TIMEOUT);
    }

    public MaintenanceObserver observer() {
        return observer;
    }

    public OperationCounts counts() {
        return counts;
    }

    public int pendingWrites() {
        return proposer.pendingWrites();
    }

    /** Returns the number of leader changes, including the first election. */
    public long leaderChanges() {
        return events.leaderChanges();
    }

    public long expiredLeases() {
        return leaseExpirer.expiredCount();
    }

    public long readBarrierTimeouts() {
        return readBarrier.timeoutCount();
    }

    public long readBarrierRetries() {
        return readBarrier.retryCount();
    }

    // ---- Executors. See NodeThreads for their limits.

    @Override
    public Executor hashExecutor() {
        return threads.hashes;
    }

    public Executor passwordExecutor() {
        return threads.passwords;
    }

    public Executor jsonExecutor() {
        return threads.json;
    }

    public Executor metricsExecutor() {
        return threads.scrapes;
    }

    public ScheduledExecutorService maintenanceExecutor() {
        return threads.maintenance;
    }

    /** Runs a task periodically on the maintenance thread, where it may read files. */
    public void schedulePeriodic(Duration delay, Runnable task) {
        repeat(threads.maintenance, Math.max(1, delay.toMillis()), task);
    }
}
