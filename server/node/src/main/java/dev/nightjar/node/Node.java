/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.node;

import static dev.nightjar.node.NodeThreads.repeat;

import dev.nightjar.base.Supervisor;
import dev.nightjar.base.TaskRunner;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.ResponseBudget;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.node.datadir.Corruption;
import dev.nightjar.node.datadir.DataDirectory;
import dev.nightjar.node.datadir.DiskReserve;
import dev.nightjar.node.datadir.Identity;
import dev.nightjar.node.datadir.MemberDisk;
import dev.nightjar.node.datadir.NodeFiles;
import dev.nightjar.node.datadir.UnusableFilesException;
import dev.nightjar.node.handshake.IdentityCheck;
import dev.nightjar.node.maintenance.AutoCompaction;
import dev.nightjar.node.maintenance.AutoDisarm;
import dev.nightjar.node.maintenance.Defragmenter;
import dev.nightjar.node.maintenance.MaintenanceObserver;
import dev.nightjar.node.maintenance.MemberLimits;
import dev.nightjar.node.maintenance.QuotaUsage;
import dev.nightjar.node.maintenance.RetentionLimiter;
import dev.nightjar.node.maintenance.SnapshotTrigger;
import dev.nightjar.node.maintenance.SpaceReclaimer;
import dev.nightjar.node.maintenance.StateLimit;
import dev.nightjar.node.maintenance.StoreMaintenance;
import dev.nightjar.node.maintenance.StoreQuota;
import dev.nightjar.node.membership.MemberLifecycle;
import dev.nightjar.node.membership.MemberStatusCollector;
import dev.nightjar.node.membership.MembershipReconciler;
import dev.nightjar.node.membership.MembershipRequests;
import dev.nightjar.node.membership.ReplicaRole;
import dev.nightjar.node.peer.PeerNetwork;
import dev.nightjar.node.peer.PeerQueries;
import dev.nightjar.node.peer.RaftTransport;
import dev.nightjar.node.proposal.ClusterClock;
import dev.nightjar.node.proposal.LeaseClock;
import dev.nightjar.node.proposal.LeaseProposer;
import dev.nightjar.node.proposal.LeaseRouter;
import dev.nightjar.node.proposal.PendingProposals;
import dev.nightjar.node.proposal.Proposer;
import dev.nightjar.node.proposal.ReadBarrier;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.v1.MemberStatus;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.Applier;
import dev.nightjar.state.apply.Applier.ApplyObserver;
import dev.nightjar.state.apply.InitialState;
import dev.nightjar.state.apply.OperationCounts;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.state.cluster.MemberRegistry;
import dev.nightjar.state.lease.Lessor;
import dev.nightjar.watch.WatchObserver;
import dev.nightjar.watch.WatchableStore;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import io.netty.channel.EventLoop;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A running cluster member, the counterpart of etcd's {@code EtcdServer}. It creates, starts and stops the
 * components. Only the classes that wire the server together may use it; all others receive the components they need.
 *
 * <p>Writes go through the {@link WritePath} into the Raft log and are applied by {@link NodeStateMachine}.
 * Linearizable reads wait at the {@link ReadBarrier}; all reads then use the published state directly. Thread-safe.
 */
public final class Node implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Node.class);

    /** The period of most background checks; short compared with an election and with the shortest lease. */
    private static final long TICK_MILLIS = 100;

    private static final long TIMEOUT_CHECK_MILLIS = 500;

    /** Lets the request that found corruption receive its error before the member stops. */
    private static final long CORRUPTION_STOP_DELAY_MILLIS = 250;

    public final ResourcePool pool;
    public final NodeThreads threads;
    public final MvccStore store;
    public final DiskReserve diskReserve;
    public final Registries registries;
    public final WatchShards watchShards;
    public final RetentionLimiter retentionLimiter;
    public final OperationCounts counts;
    public final Consensus consensus;
    public final IdentityCheck identityCheck;
    public final PeerQueries queries;
    public final RaftStatus raft;
    public final CommitMonitor commits;
    public final ClusterClock clock;
    public final Proposer proposer;
    public final ReadPath reads;
    public final WritePath writes;
    public final LeaseClock leaseClock = new LeaseClock(System::nanoTime);
    public final LeaseProposer leaseProposer;
    public final LeaseRouter leaseRouter;
    public final MemberAdmin admin;
    public final ClusterAdmin cluster;

    private final NodeSettings settings;
    private final NodeFiles files;
    private final MaintenanceObserver observer;
    private final CompletableFuture<Throwable> stopped = new CompletableFuture<>();
    private final ResponseBudget responseBudget;
    private final WatchableStore watches;
    private final StoreMaintenance maintenance;
    private final NodeEvents events;
    private final NodeStateMachine stateMachine;
    private final Watchdog watchdog;
    private final ReadBarrier readBarrier;
    private final StateLimit stateLimit;
    private final StoreQuota quota;
    private final AutomaticActionObserver automaticActions;
    private final Defragmenter defragmenter;
    private final MembershipReconciler reconciler;
    private final MembershipRequests membership;
    private final MemberLifecycle lifecycle;
    private final ReplicaRole replicaRole;
    private volatile boolean closing;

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
        this.pool = settings.pool();
        this.responseBudget = new ResponseBudget(
                () -> pool.used(Resource.HEAP, Use.CURSORS) + Math.max(0, pool.free(Resource.HEAP)) / 2);
        this.files = files;
        this.threads = threads;
        this.observer = observers.maintenance();
        this.automaticActions = observers.automaticActions();
        Identity identity = files.identity();
        MemberId self = identity.memberId();
        store = files.store();
        diskReserve = files.reserve();
        TaskRunner tasks = threads.tasks;
        ScheduledExecutorService ticker = threads.ticker;
        Duration election = settings.timing().election();
        Proposer.Timeouts timeouts = new Proposer.Timeouts(election, settings.requestTimeout());

        // The state machine.
        registries = new Registries(store, files.takeLeases(), observers.logins());
        Lessor lessor = registries.lessor();
        MemberRegistry members = registries.members();
        maintenance = newMaintenance();
        retentionLimiter = new RetentionLimiter();
        events = new NodeEvents(
                self,
                lessor,
                this::promoteLessor,
                maintenance,
                start -> files.peerIdentities().onTermStarted(start),
                stopped);
        watches = new WatchableStore(store.changes(), settings.watchLimits(), observers.watch());
        watchShards = new WatchShards(watches, threads.history, tasks, retentionLimiter, events::onError);
        Applier applier =
                new Applier(store, watches, registries, responseBudget, observers.apply(), files.newStagingArea());
        counts = applier.counts();
        var pending = new PendingProposals(self, ThreadLocalRandom.current().nextLong(), responseBudget);
        stateMachine = new NodeStateMachine(store, applier, pending, events, threads.maintenance, observer);

        // Raft. Entries are applied from here on, so the state machine must not depend on anything that is created
        // below.
        consensus = files.startConsensus(members, stateMachine, new RaftTransport(network));
        identityCheck = newIdentityCheck(self);
        queries = new PeerQueries(network, tasks);
        watchdog = new Watchdog(self, consensus, queries, diskReserve::isFull, election);

        // Reads and writes.
        readBarrier = new ReadBarrier(consensus, tasks, stopped::isDone, settings.requestTimeout());
        reads = new ReadPath(readBarrier, store, responseBudget, threads.readers, threads.coldReaders);
        stateLimit = newStateLimit(self);
        quota = newQuota();
        var limits = new Proposer.Limits(timeouts, settings.budget().backlogBytes());
        clock = new ClusterClock(self, settings.clock(), members::all, network, store::times);
        var clocks = new Proposer.Clocks(lessor, clock);
        proposer = new Proposer(pending, consensus, clocks, network, tasks, ticker, limits, quota);
        writes = new WritePath(proposer, stateLimit, quota, maintenance, automaticActions, readBarrier, threads);
        leaseProposer =
                new LeaseProposer(lessor, System::nanoTime, proposer::submitAsLeader, this::confirmLeadership, ticker);
        leaseRouter = new LeaseRouter(self, lessor, leaseProposer, consensus, queries, timeouts);
        commits = new CommitMonitor(consensus, queries, this::isWaitingForCommits, election.plus(election));
        BooleanSupplier hasLeader = () -> events.leader() != null;
        defragmenter = new Defragmenter(files, maintenance, consensus, hasLeader, proposer, ticker, tasks, observer);
        long reportedQuota = settings.quotaBytes() == Long.MAX_VALUE ? -1 : settings.quotaBytes();
        admin = new MemberAdmin(defragmenter, consensus, reportedQuota, threads.hashes, () -> closing, observer);

        // Membership.
        ThreadFactory worker = threads.named("nightjar-membership");
        var limit = new MembershipReconciler.Limits(settings.replicas().limit(), stateLimit::checkPromotion);
        reconciler = new MembershipReconciler(self, consensus, members, network, proposer, worker, election, limit);
        membership = new MembershipRequests(self, consensus, members, network, queries, reconciler, tasks, timeouts);
        lifecycle = new MemberLifecycle(identity, consensus, members, network, proposer, ticker, stopped::complete);
        replicaRole = new ReplicaRole(self, settings.replicas().requested(), members, membership, ticker);
        var statuses = new MemberStatusCollector(self, members::all, queries, this::localStatus, System::nanoTime);
        cluster = new ClusterAdmin(membership, statuses, network::connectedSinceNanos, automaticActions);
        raft = new RaftStatus(identity, consensus, members, lifecycle, events, watchdog, stateLimit);
    }

    private void promoteLessor(long term) {
        registries
                .lessor()
                .promote(term, leaseClock::millis, settings.timing().election().toMillis());
    }

    private CompletableFuture<?> confirmLeadership(long term) {
        return consensus.confirmLeadership(term, settings.requestTimeout());
    }

    private StoreMaintenance newMaintenance() {
        long self = files.identity().memberId().value();
        return new StoreMaintenance(
                store,
                () -> QuotaUsage.of(
                        store, settings.quotaBytes(), registries.members().isReplica(self)),
                threads.maintenance,
                settings.compaction(),
                stopped::complete,
                diskReserve::lend,
                System::nanoTime,
                observer);
    }

    private IdentityCheck newIdentityCheck(MemberId self) {
        return new IdentityCheck(
                self,
                files.peerIdentities(),
                registries.members(),
                events::leader,
                consensus.membership()::isRequired,
                new IdentityCheck.State(
                        () -> InitialState.digest(store),
                        stateMachine::lastApplied,
                        () -> store.publishedRevision() <= 1
                                && registries.auth().view().revision() <= 1
                                && registries.lessor().all().isEmpty()),
                events::onError);
    }

    private StateLimit newStateLimit(MemberId self) {
        boolean limitsIndex = settings.budget().limitsIndex();
        var limits = new MemberLimits(self, consensus.membership(), pool, limitsIndex, queries);
        return new StateLimit(store, registries, pool, limits);
    }

    private StoreQuota newQuota() {
        return new StoreQuota(
                files,
                maintenance::isMerging,
                registries,
                readBarrier,
                write -> writes.submit(writes.observed(write)),
                watchdog::isClusterOutOfSpace,
                threads.tasks,
                new StoreQuota.Limits(settings.quotaBytes(), stateLimit));
    }

    private void startBackgroundTasks() {
        ScheduledExecutorService ticker = threads.ticker;
        threads.prestart();
        Supervisor supervisor = Supervisor.current();
        supervisor.onFailure(events::onError);
        var _ = stopped.thenAccept(supervisor::fail);
        Supervisor.observe(stopped.thenRun(proposer::close)); // a failed member rejects writes even before it is closed
        Supervisor.observe(store.corruption().thenAccept(this::onCorruption));

        events.setSnapshotTrigger(new SnapshotTrigger(
                settings.snapshotCount(),
                consensus.status().snapshotIndex(),
                reconciler::isLogNeededByFollower,
                diskReserve::sampledUsableBytes,
                stateMachine::snapshotCopyBytes,
                consensus::snapshot));
        maintenance.start();
        new SpaceReclaimer(
                        diskReserve,
                        maintenance::isMerging,
                        () -> stateMachine.snapshotCopyBytes() == 0
                                && !reconciler.isLogNeededByFollower()
                                && !reconciler.isAnyMemberDisconnected(),
                        store::sizeBytes,
                        defragmenter::forceSnapshot,
                        consensus::snapshot)
                .start(threads.maintenance);
        new AutoCompaction(
                        settings.compaction(),
                        ticker,
                        System::nanoTime,
                        store::publishedRevision,
                        () -> events.isLeader() && !registries.standby().isReadOnly(),
                        writes::submitAutomatically,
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
        repeat(ticker, TICK_MILLIS, () -> maintenance.onIndexUsage(stateLimit.usage(Resource.OFF_HEAP)));
        repeat(ticker, TICK_MILLIS, () -> quota.checkReaders(retentionLimiter));
        repeat(ticker, TIMEOUT_CHECK_MILLIS, proposer::expirePending);
        repeat(ticker, TICK_MILLIS, proposer::retryPending);
        repeat(ticker, TICK_MILLIS, leaseProposer::tick);
        repeat(ticker, TICK_MILLIS, reconciler::tick);
        repeat(ticker, TICK_MILLIS, lifecycle::tick);
        repeat(ticker, TIMEOUT_CHECK_MILLIS, clock::checkSkew);

        AutoDisarm.serveHeadroom(queries, quota);
        if (settings.autoDisarm()) {
            var autoDisarm = new AutoDisarm(
                    files.identity().memberId(),
                    registries,
                    quota,
                    this::defragmentAutomatically,
                    readBarrier,
                    queries,
                    writes::submitAutomatically,
                    ticker);
            repeat(ticker, AutoDisarm.TICK_MILLIS, () -> autoDisarm.tick(store.compactedRevision()));
        }
    }

    /** Tells the pool what the server holds. The cache of recent changes shrinks when it exceeds the free memory. */
    private void updateMemoryUse() {
        stateLimit.tick();
        long unreservedBytes = Math.max(0, responseBudget.usedBytes() - pool.used(Resource.HEAP, Use.CURSORS));
        long freeHeapBytes = pool.free(Resource.HEAP);
        long replacedBytes = retentionLimiter.limitReplacedIndexes(store.replacedHeapBytes(), freeHeapBytes);
        pool.setServerUse(
                Resource.HEAP,
                Use.CACHES,
                watches.limitHistory(freeHeapBytes)
                        + unreservedBytes
                        + replacedBytes
                        + store.compaction().heapBytes());
        pool.setServerUse(
                Resource.OFF_HEAP,
                Use.CACHES,
                retentionLimiter.limitReplacedIndexes(store.replacedOffHeapBytes(), pool.free(Resource.OFF_HEAP)));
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

    /** Completes once this member has had a leader, and has recorded that. */
    public CompletableFuture<Void> awaitLeader() {
        return replicaRole
                .validate()
                .thenCompose(_ -> events.firstLeader())
                .thenCompose(_ -> identityCheck.markJoined());
    }

    /** Replicates this member's name and client URLs once there is a leader; completes when it is ready to serve. */
    public CompletableFuture<Void> publish(List<String> clientUrls) {
        Member attributes = settings.self().toBuilder()
                .setID(files.identity().memberId().value())
                .clearClientURLs()
                .addAllClientURLs(clientUrls)
                .build();
        return awaitLeader()
                .thenCompose(_ -> replicaRole.acquire())
                .thenComposeAsync(_ -> lifecycle.publish(attributes), threads.ticker)
                .thenRun(replicaRole::log);
    }

    /** Completes with the cause when the member has failed or was removed. The caller must then close it. */
    public CompletableFuture<Throwable> stopped() {
        return stopped;
    }

    /** See {@link NodeFiles#standbyDirectory}. */
    public Path standbyDirectory() {
        return files.standbyDirectory();
    }

    /** Fails the calls that wait for a physical compaction, which would delay a shutdown. */
    public void failCompactionWaiters() {
        maintenance.failCompactionWaiters();
    }

    /** Transfers leadership before a shutdown, if possible. Blocks for at most the request timeout. */
    public void tryTransferLeadership() {
        lifecycle.tryTransferLeadership(settings.requestTimeout());
    }

    /** Stops the member and closes its files. Writes that have not been applied fail with {@link ApiError#STOPPED}. */
    @Override
    public void close() {
        closing = true;
        Supervisor.runAll(
                diskReserve::close,
                maintenance::close,
                membership::close,
                proposer::stopAccepting,
                stateMachine::abortSnapshots,
                consensus::close,
                proposer::close,
                threads::close,
                files::close);
    }

    /** Runs a defragmentation that no client has requested, and reports it as an automatic action. */
    public void defragmentAutomatically(Consumer<@Nullable Exception> callback) {
        defragmenter.defragment(failure -> {
            automaticActions.onDefragmented(failure);
            callback.accept(failure);
        });
    }

    private MemberStatus localStatus() {
        return MemberStatus.newBuilder()
                .setRevision(store.publishedRevision())
                .setAppliedIndex(consensus.status().appliedIndex())
                .setDbSize(store.sizeBytes())
                .setDbSizeQuota(admin.reportedQuotaBytes())
                .setNightjarVersion(settings.nightjarVersion())
                .build();
    }

    /** A full disk is reported separately, in a way that probes can exclude. */
    private boolean isWaitingForCommits() {
        return !diskReserve.isFull() && (consensus.hasPendingProposals() || proposer.pendingWrites() > 0);
    }
}
