/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.backup.Archive;
import dev.nightjar.backup.ArchiveObserver;
import dev.nightjar.backup.Upload;
import dev.nightjar.backup.Uploader;
import dev.nightjar.base.Supervisor;
import dev.nightjar.bootstrap.ArchiveComparison;
import dev.nightjar.bootstrap.Bootstrap;
import dev.nightjar.bootstrap.BootstrapException;
import dev.nightjar.bootstrap.Bootstrapper;
import dev.nightjar.bootstrap.HistoryPolicy;
import dev.nightjar.bootstrap.JoinClient;
import dev.nightjar.bootstrap.MemberStart;
import dev.nightjar.bootstrap.MovedPeers;
import dev.nightjar.bootstrap.PeerComparison;
import dev.nightjar.bootstrap.datadir.MemberInitializer;
import dev.nightjar.bootstrap.datadir.MemberRemovedException;
import dev.nightjar.bootstrap.datadir.Outdated;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.bootstrap.handshake.MemberLostException;
import dev.nightjar.bootstrap.memory.MemoryPools;
import dev.nightjar.config.BackupConfig;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.FeatureGates;
import dev.nightjar.config.ResourceBudget;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.config.StandbyConfig;
import dev.nightjar.config.Version;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.stamp.RevisionBump;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.peer.PeerConnections;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.AutomaticActionObserver;
import dev.nightjar.replication.Node;
import dev.nightjar.replication.NodeHealth;
import dev.nightjar.replication.NodeObservers;
import dev.nightjar.replication.NodeSettings;
import dev.nightjar.replication.NodeThreads;
import dev.nightjar.replication.integrity.CorruptionChecker;
import dev.nightjar.replication.integrity.HashExchange;
import dev.nightjar.replication.integrity.Scrubber;
import dev.nightjar.replication.integrity.VersionMonitor;
import dev.nightjar.replication.join.AutoPromotion;
import dev.nightjar.replication.join.JoinHandler;
import dev.nightjar.replication.join.ManagedMembership;
import dev.nightjar.replication.join.MemberListReconciler;
import dev.nightjar.replication.maintenance.CompactionSettings;
import dev.nightjar.replication.standby.StandbyHost;
import dev.nightjar.replication.standby.StandbyRouter;
import dev.nightjar.server.http.AccessController;
import dev.nightjar.server.http.CleanPathHandler;
import dev.nightjar.server.http.ClientHandler;
import dev.nightjar.server.http.ConsoleHandler;
import dev.nightjar.server.http.DebugHandler;
import dev.nightjar.server.http.HashKvHandler;
import dev.nightjar.server.http.MonitoringHandler;
import dev.nightjar.server.http.PeerHandler;
import dev.nightjar.server.http.StoppingHandler;
import dev.nightjar.server.listener.ClientListener;
import dev.nightjar.server.listener.ClientServices;
import dev.nightjar.server.listener.InFlightCalls;
import dev.nightjar.server.listener.ListenUrls;
import dev.nightjar.server.listener.PeerAddressBook;
import dev.nightjar.server.listener.PeerListener;
import dev.nightjar.server.metrics.ApplyMetrics;
import dev.nightjar.server.metrics.GrpcMetrics;
import dev.nightjar.server.metrics.LogMetrics;
import dev.nightjar.server.metrics.MaintenanceMetrics;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.server.metrics.NodeMetrics;
import dev.nightjar.server.metrics.WatchMetrics;
import dev.nightjar.server.trace.Tracing;
import dev.nightjar.services.audit.AuditFile;
import dev.nightjar.services.audit.AuditLog;
import dev.nightjar.services.audit.AutomaticActionAuditor;
import dev.nightjar.services.token.TokenProvider;
import dev.nightjar.standby.Standby;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.InitialState;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.cluster.History;
import dev.nightjar.state.cluster.StandbyRegistry;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.server.WireServer.ListenException;
import io.netty.channel.EventLoop;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates the components of a server in dependency order, and closes them in reverse order if a step fails. Used once,
 * on the startup thread; see {@link Lifecycle}.
 */
final class ServerStartup {
    private static final Logger LOG = LoggerFactory.getLogger(ServerStartup.class);

    /** Interval for evicting expired tokens and reloading changed JWT keys. */
    private static final Duration TOKEN_MAINTENANCE_INTERVAL = Duration.ofSeconds(1);

    private static final long STATE_POLL_MILLIS = 500;

    private final ServerConfig config;
    private final Metrics metrics;
    private final ServerEnvironment environment;
    private final AuditFile.Opener auditOpener;
    private final Consumer<String> onWait;
    private final @Nullable ManagedMembership managed;
    private final Deque<Runnable> rollback = new ArrayDeque<>();
    private @Nullable AuditLog auditLog;
    private @Nullable Archive archive;

    /** @param managed null unless the list of members is the desired membership */
    ServerStartup(
            ServerConfig config,
            Metrics metrics,
            ServerEnvironment environment,
            AuditFile.Opener auditOpener,
            Consumer<String> onWait,
            @Nullable ManagedMembership managed) {
        this.config = config;
        this.metrics = metrics;
        this.environment = environment;
        this.auditOpener = auditOpener;
        this.onWait = onWait;
        this.managed = managed;
    }

    /** Blocks until the server serves clients. */
    NightjarServer run() throws StartupException {
        try {
            NightjarServer server = start();
            rollback.clear();
            return server;
        } catch (BootstrapException | ConfigException | ListenException | UnusableFilesException e) {
            throw new StartupException(String.valueOf(e.getMessage()), e);
        } finally {
            if (!rollback.isEmpty()) {
                Lifecycle.stop(Supervisor.current(), rollback.toArray(Runnable[]::new));
            }
        }
    }

    private NightjarServer start()
            throws StartupException, BootstrapException, ConfigException, ListenException, UnusableFilesException {
        // Validate, and initialize the data directory of a new member.
        ListenUrls.check(config);
        var rootPassword = new RootPassword(config.client().auth());
        TokenProvider tokens = TokenProvider.create(
                config.client().auth(), SecureRandom::new, System::nanoTime, InstantSource.system());
        ClientListener.preloadTls(config, Lifecycle.PRELOADER);
        openAuditLog();
        openArchive();
        MemberStart.Result start = prepareDataDirectory();
        Bootstrap bootstrap = start.bootstrap();

        // Start the node and connect it to its peers.
        EventLoops loops = environment.loops().apply(config.eventLoops());
        rollback.push(loops::close);
        EventLoops controlLoop = loops.newDedicatedLoop("nightjar-control-loop");
        EventLoop replicationLoop =
                loops.newDedicatedLoop("nightjar-replication-loop").all().getFirst();
        var movedPeers = new MovedPeers(bootstrap.identity(), new JoinClient(config, loops));
        if (managed != null) {
            movedPeers.requireNotRunningAt(managed.formerUrls());
        }
        PeerAddressBook addresses =
                new PeerAddressBook(bootstrap.members(), config.peer().advertiseUrls());
        PeerConnections connections = PeerListener.newConnections(
                config, bootstrap.identity(), environment.clock(), addresses, controlLoop, replicationLoop, metrics);
        rollback.push(connections::close);
        Node node = startNode(start, loops, connections, addresses, tokens);
        BackupCoordinator backup = newBackup(node, start.restored());
        Standby standby = newStandby(node);
        StandbyRouter standbyRouter = routeStandby(node, standby);
        ResourcePool peerPool = new MemoryPools(config.budget()).newPeerPool();
        limitDescriptors(node.pool, peerPool);
        MemberListReconciler memberList = managed == null ? null : followList(node, movedPeers, addresses);
        PeerListener peers = servePeers(node, controlLoop, connections, peerPool, memberList);

        // Serve metrics and health checks while waiting for a quorum.
        bindMetrics(node);
        InFlightCalls calls = new InFlightCalls(new GrpcMetrics(
                metrics, ClientServices.methods(), config.monitoring().extensiveMetrics()));
        NodeHealth health =
                new NodeHealth(node.raft, node.replication.reads, node.state.registries, node.replication.commits);
        MonitoringHandler monitoring = new MonitoringHandler(health, metrics, node.threads.scrapes);
        WireServer metricsListener = ClientListener.openMetrics(
                config,
                loops,
                node.pool,
                AccessController.sameOriginOnly(config, new CleanPathHandler(new StoppingHandler(monitoring))));
        rollback.push(metricsListener::stopListening);
        onWait.accept("this member is waiting for a quorum");
        PeerComparison peerComparison = newPeerComparison(node, loops);
        awaitCluster(node, enterCluster(node, loops));
        addresses.enableConnections(node.replication.identityCheck);
        compareHistory(node, peerComparison, backup);
        if (memberList != null) {
            if (!start.forced()) {
                memberList.requireSoleMemberUnmoved();
            }
            memberList.start();
        }
        bumpRevision(node, backup == null ? 0 : backup.highestRevision());
        rootPassword.enableAuth(
                node.state.registries.auth()::view, node.replication.writes, node.threads, node.stopped());
        startStandby(node, standby);

        // Serve clients.
        Tracing tracing = startTracing();
        ClientServices services = new ClientServices(
                config,
                node,
                tokens,
                environment.rootToken(),
                metrics,
                calls,
                loops.all().getFirst(),
                (method, handler) -> decorate(method, handler, tracing),
                auditLog,
                standbyRouter);
        HttpHandler http = clientHandler(node, monitoring, services.gateway());
        health.onClientPortsOpening();
        ClientListener clients = ClientListener.open(config, loops, node.pool, services, http);
        health.onClientPortsOpen();
        node.state.leaseClock.start();
        maybeDefragment(node);
        NightjarServer server = new NightjarServer(
                config,
                loops,
                node,
                connections,
                peers,
                clients,
                metricsListener,
                new NightjarServer.Monitors(health, metrics, memberList),
                tracing,
                auditLog,
                backup,
                standby);
        rollback.clear();
        rollback.push(server::abort);

        publishBoundPorts(node, server);
        if (backup != null) {
            // An empty standby would upload an empty history.
            once(node, () -> !node.state.registries.standby().isBootstrapping(), backup::start);
        }
        return server;
    }

    private MemberListReconciler followList(Node node, MovedPeers movedPeers, PeerAddressBook addresses)
            throws BootstrapException {
        var memberList = new MemberListReconciler(
                config,
                node.raft,
                node.state.registries.members(),
                node.membership.cluster,
                node.replication.queries,
                node.threads.tasks);
        memberList.requireListedMember();
        movedPeers.search(
                config.cluster().initial().peerUrlsExcept(config.member().name()), addresses, node.threads.tasks);
        return memberList;
    }

    private PeerComparison newPeerComparison(Node node, EventLoops loops) {
        return new PeerComparison(
                HistoryPolicy.of(config),
                node.raft.identity().memberId(),
                config.cluster().initial().peerUrlsExcept(config.member().name()),
                node.state.registries.members(),
                node.replication.identityCheck::takeStrangers,
                new JoinClient(config, loops),
                node.threads.tasks,
                stopWhenOutdated(node));
    }

    /** Waits until the history that has just committed this start may be served, as far as can be known now. */
    private void compareHistory(Node node, PeerComparison peers, @Nullable BackupCoordinator backup)
            throws StartupException {
        History began = historyOf(node);
        CompletableFuture<Void> withPeers = peers.start(began);
        if (backup != null) {
            awaitCluster(node, backup.compare(began, onWait));
        }
        awaitCluster(node, withPeers);
    }

    private static History historyOf(Node node) {
        FrameInfo state = node.state.store.published();
        return node.state.registries.epochs().timeline().toHistory(state);
    }

    private Consumer<Outdated> stopWhenOutdated(Node node) {
        Path dataDir = config.member().dataDir();
        return finding -> {
            try {
                finding.write(dataDir);
            } catch (IOException e) {
                LOG.atError()
                        .addKeyValue("error", FileErrors.describe(e))
                        .log("cannot record that this member is outdated");
            }
            node.stopped().complete(new BootstrapException(finding.message()));
        };
    }

    private static void limitDescriptors(ResourcePool clientPool, ResourcePool peerPool) {
        var maxConnections = ResourceBudget.Connections.ofFreeDescriptors();
        clientPool.setLimit(Resource.DESCRIPTORS, maxConnections.clients());
        peerPool.setLimit(Resource.DESCRIPTORS, maxConnections.peers());
    }

    /** Runs an action now if a condition of the replicated state holds, and otherwise on the ticker once it does. */
    private static void once(Node node, BooleanSupplier condition, Runnable action) {
        if (condition.getAsBoolean()) {
            action.run();
        } else if (!node.threads.tasks.isClosed()) {
            var _ = node.threads.ticker.schedule(
                    () -> once(node, condition, action), STATE_POLL_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    private Standby newStandby(Node node) {
        var host = new StandbyHost(
                node.state.store,
                node.state.registries,
                node.raft,
                node.replication.writes,
                config.storage().quotaBytes(),
                config.budget(),
                node.state.diskReserve,
                node.standbyDirectory(),
                Version.ETCD,
                node.replication.clock::millis);
        Standby standby = new Standby(config.standby(), host);
        rollback.push(standby::close);
        return standby;
    }

    private StandbyRouter routeStandby(Node node, Standby standby) {
        var router = new StandbyRouter(
                standby,
                node.state.registries.standby(),
                node.raft,
                node.replication.queries,
                node.threads.tasks,
                node.replication.reads.barrier().timeout());
        node.replication.reads.barrier().setSource(router);
        return router;
    }

    /**
     * A member without {@code --standby-of} can also become the leader of a standby. It must then at least report that
     * the flag is missing, and allow a forced promotion.
     */
    private void startStandby(Node node, Standby standby) throws StartupException {
        StandbyRegistry registry = node.state.registries.standby();
        StandbyConfig flags = config.standby();
        if (flags != null) {
            if (!registry.exists()) {
                awaitCluster(node, StandbyStartup.begin(flags, node.replication.writes, node.threads));
            }
            StandbyStartup.requireStandby(registry, config.member().dataDir());
        }
        once(node, registry::exists, () -> {
            NodeMetrics.bindStandby(metrics, standby, flags != null);
            standby.start();
        });
    }

    /** An advertised port 0 can be resolved only once the client port is bound. */
    private void publishBoundPorts(Node node, NightjarServer server) throws StartupException {
        List<ServerUrl> advertised =
                ListenUrls.resolveAdvertised(config.client().advertiseUrls(), server.clientUrls());
        if (!advertised.equals(config.client().advertiseUrls())) {
            awaitCluster(node, node.membership.publish(ServerUrl.toStrings(advertised)));
        }
    }

    private void bindMetrics(Node node) {
        MemberId self = node.raft.identity().memberId();
        NodeMetrics.bindRaft(
                metrics, node.raft, node.state.store, node.replication.proposer, node.replication.reads.barrier());
        NodeMetrics.bindCluster(metrics, self, node.state.registries, node.membership.cluster, node.replication.clock);
        NodeMetrics.bindConfig(metrics, config.storage().quotaBytes(), config.features());
        NodeMetrics.bindStore(metrics, node.state.store, node.state.diskReserve);
        NodeMetrics.bindCounts(metrics, node.state.counts, node.replication.leaseProposer);
        NodeMetrics.bindPool(metrics, node.pool);
        NodeMetrics.bindState(metrics, node.raft.stateLimit());
        NodeMetrics.bindWatches(metrics, node.state.watchShards);
    }

    private void openAuditLog() throws StartupException {
        Path file = config.log().auditFile();
        if (file == null) {
            return;
        }
        try {
            auditLog = AuditLog.open(file, auditOpener, System::nanoTime);
        } catch (IOException e) {
            throw new StartupException("cannot open --audit-log " + file + ": " + e, e);
        }
        rollback.push(auditLog::close);
        metrics.auditDropped.bind(auditLog::dropped);
    }

    private void openArchive() throws StartupException {
        BackupConfig backup = config.backup();
        if (backup != null) {
            try {
                archive = Archive.openForUploader(backup);
            } catch (IllegalArgumentException e) {
                throw new StartupException("invalid --backup-url: " + e.getMessage(), e);
            } catch (IOException e) {
                throw new StartupException(
                        "invalid --backup-key-file"
                                + (backup.oldKeyFiles().isEmpty() ? "" : " or --backup-old-key-files") + ": "
                                + e.getMessage(),
                        e);
            }
            rollback.push(archive::close);
        }
    }

    private @Nullable BackupCoordinator newBackup(Node node, @Nullable Upload restoredUpload) {
        if (archive == null) {
            return null;
        }
        int partBytes = config.budget().backupPartBytes();
        var source = new Uploader.Source(
                node.state.store, node.state.registries, node.replication.clock::millis, System::nanoTime, partBytes);
        Uploader uploader = new Uploader(Objects.requireNonNull(config.backup()), archive, source);
        if (restoredUpload != null) {
            uploader.continueAfter(restoredUpload);
        }
        var comparison = new ArchiveComparison(
                Objects.requireNonNull(config.backup()),
                HistoryPolicy.of(config),
                new ArchiveObserver(archive, System::nanoTime),
                () -> historyOf(node),
                node.threads.tasks,
                stopWhenOutdated(node));
        archive.setGuard(comparison::checkBeforeChange);
        BackupCoordinator backup = new BackupCoordinator(
                uploader,
                comparison,
                node.raft,
                node.state.registries.members(),
                node.membership.cluster.statuses(),
                node.state.retentionLimiter,
                node.state.diskReserve,
                node.threads.maintenance,
                metrics);
        rollback.push(backup::close);
        return backup;
    }

    private MemberStart.Result prepareDataDirectory()
            throws StartupException, BootstrapException, ConfigException, ListenException, UnusableFilesException {
        ServerConfig.Member member = config.member();
        MemberInitializer.raiseTermOfRestore(
                member.dataDir(), member.walDir(), environment.clock().millis());
        if (config.standby() != null) {
            StandbyStartup.requireNoEtcdData(member.dataDir());
        }
        Bootstrapper.importEtcdData(config);
        try (MemberStart start =
                new MemberStart(config, new IdleListeners(config, metrics), environment.clock(), onWait)) {
            return start.run();
        }
    }

    /**
     * Proposes the revision bump that a restore or a forced cluster has deferred, and retries until a bump from this or
     * another member is applied.
     *
     * @param archived the highest revision in the archive, which a restored snapshot knows nothing about
     */
    private void bumpRevision(Node node, long archived) throws StartupException {
        for (RevisionBump due = dueBump(node); due != null; due = dueBump(node)) {
            RevisionBump bump = new RevisionBump(Math.max(due.highest(), archived), due.millis());
            long next = chooseRevision(bump, node.replication.clock.millis());
            if (next > MvccStore.MAX_REVISION) {
                throw new StartupException("the bumped revision " + next + " exceeds the maximum of "
                        + MvccStore.MAX_REVISION + ". Check the clock, or set a lower --bump-revision");
            }
            LOG.atInfo()
                    .addKeyValue("highest-known-revision", bump.highest())
                    .addKeyValue("last-change", Instant.ofEpochMilli(bump.millis()))
                    .addKeyValue("revision", next == 0 ? "kept" : next)
                    .log("proposing the revision at which the store continues");
            byte[] revision = InitialState.encodeBump(next);
            CompletableFuture<Boolean> ended = new CompletableFuture<>();
            Consumer<Result> callback = result -> node.threads.tasks.executeAfter(
                    result.errorOrNull() == null ? 0 : STATE_POLL_MILLIS, () -> ended.complete(true));
            node.threads.ticker.execute(
                    () -> node.replication.writes.submit(CommandType.REVISION_BUMP, revision, callback));
            awaitCluster(node, ended);
        }
    }

    private @Nullable RevisionBump dueBump(Node node) {
        RevisionBump pending = InitialState.pendingBump(node.state.store);
        boolean isNew = node.state.store.publishedRevision() == 1
                && config.standby() == null
                && !node.state.registries.standby().exists();
        return pending == null && isNew && config.cluster().bump().byClock()
                ? new RevisionBump(1, node.replication.clock.millis())
                : pending;
    }

    /** Returns 0 to keep the revision. */
    private long chooseRevision(RevisionBump bump, long nowMillis) {
        ServerConfig.Bump flag = config.cluster().bump();
        Long amount = flag.amount();
        if (amount != null) {
            return amount == 0 ? 0 : bump.highest() + amount;
        }
        return flag.byClock() ? bump.nextByClock(nowMillis) : bump.next(nowMillis);
    }

    private Node startNode(
            MemberStart.Result start,
            EventLoops loops,
            PeerNetwork network,
            PeerAddressBook addresses,
            TokenProvider tokens)
            throws UnusableFilesException {
        Bootstrap bootstrap = start.bootstrap();
        LogMetrics logMetrics = new LogMetrics(metrics);
        NodeObservers observers = new NodeObservers(
                logMetrics,
                new WatchMetrics(metrics),
                new MaintenanceMetrics(metrics, InstantSource.system()),
                new ApplyMetrics(metrics, config.monitoring().slowApplyThreshold()),
                tokens,
                auditLog == null ? AutomaticActionObserver.NONE : new AutomaticActionAuditor(auditLog));
        Node node = Node.start(
                nodeSettings(bootstrap),
                loops.all(),
                environment.network().apply(bootstrap.identity().memberId(), network),
                environment.disk(),
                observers);
        rollback.push(node::close);
        addresses.useRegistry(node.state.registries.members(), node.replication.consensus.membership()::isRequired);
        // With --force-new-cluster, the former peers must not connect until they have been removed.
        if (!start.forced() || !bootstrap.members().isEmpty()) {
            addresses.enableConnections(node.replication.identityCheck);
        }
        NodeThreads.repeat(node.threads.maintenance, TOKEN_MAINTENANCE_INTERVAL.toMillis(), tokens::maintain);

        Scrubber scrubber =
                new Scrubber(node.state.store, node.state.compaction, node.threads.maintenance, InstantSource.system());
        metrics.scrubbedBytes.bind(scrubber::scrubbedBytes);
        metrics.scrubFailures.bind(scrubber::failedPasses);
        metrics.lastScrub.bind(scrubber::lastPassSeconds);
        scrubber.start(config.storage().scrubInterval());
        logMetrics.onSnapshotRejected(scrubber::requestPass); // the follower may have found a corrupt file
        return node;
    }

    private NodeSettings nodeSettings(Bootstrap bootstrap) {
        Member member = Member.newBuilder()
                .setName(config.member().name())
                .addAllPeerURLs(ServerUrl.toStrings(config.peer().advertiseUrls()))
                .addAllClientURLs(ServerUrl.toStrings(config.client().advertiseUrls()))
                .build();
        ServerConfig.Requests requests = config.requests();
        WatchLimits.Stream stream = WatchLimits.Stream.DEFAULT;
        WatchLimits watch = new WatchLimits(
                config.budget().historyBytes(),
                WatchLimits.Dispatch.DEFAULT,
                WatchLimits.CatchUp.DEFAULT,
                WatchLimits.Revision.DEFAULT,
                new WatchLimits.Stream(
                        stream.responseBytes(),
                        requests.maxMessageBytes(),
                        stream.compactedIds(),
                        stream.queuedResponses()),
                requests.watchProgressNotifyInterval(),
                config.maxThrottleDelay());
        return new NodeSettings(
                config.member().dataDir(),
                config.member().walDir(),
                bootstrap.identity(),
                member,
                bootstrap.voters(),
                new ConsensusConfig.Timing(
                        config.raft().electionTimeout(), config.raft().heartbeatInterval(), config.maxThrottleDelay()),
                config.storage().quotaBytes(),
                config.storage().autoDisarm(),
                config.raft().snapshotCount(),
                watch,
                config.storage().fsync(),
                compaction(config.storage().compaction(), config.maxThrottleDelay()),
                new NodeSettings.ReadReplicas(
                        config.cluster().readReplica(),
                        config.cluster().reconfig().maxReadReplicas()),
                config.budget(),
                new MemoryPools(config.budget())
                        .newClientPool(config.client().grpc().maxUnreadBytes()),
                environment.clock(),
                Version.NIGHTJAR);
    }

    private static CompactionSettings compaction(ServerConfig.Compaction settings, Duration maxThrottleDelay) {
        return new CompactionSettings(
                switch (settings.mode()) {
                    case PERIODIC -> CompactionSettings.Mode.PERIODIC;
                    case REVISION -> CompactionSettings.Mode.REVISION;
                },
                settings.retention(),
                settings.batchLimit(),
                settings.sleepInterval(),
                maxThrottleDelay);
    }

    /** Opens the peer listener and starts the version and corruption checks, which query the other members. */
    private PeerListener servePeers(
            Node node,
            EventLoops loops,
            PeerConnections connections,
            ResourcePool pool,
            @Nullable MemberListReconciler memberList)
            throws StartupException, ConfigException, ListenException {
        MemberId self = node.raft.identity().memberId();
        Consumer<Throwable> stop = node.stopped()::complete;
        var versions =
                new VersionMonitor(node.raft, node.state.registries, node.replication.writes, stop, Version.ETCD);
        // It registers its request handlers on construction, which must precede the first peer request.
        var hashes = new HashExchange(
                self,
                node.state.store,
                node.state.registries.members(),
                node.replication.queries,
                node.threads.hashes,
                node.maintenance::isClosing,
                node.maintenance.observer);
        CorruptionChecker corruption = new CorruptionChecker(
                hashes,
                node.state.store,
                node.raft,
                node.state.registries,
                node.replication.writes,
                node.threads.maintenance,
                stop);
        String clusterId = Long.toHexString(node.raft.identity().clusterId());
        HttpHandler members = new PeerHandler(
                node.state.registries.members()::all,
                node.state.registries.members()::isReplica,
                clusterId,
                node.state.registries.version()::withPatch);
        var joins = new JoinHandler(
                config,
                node.raft,
                node.state.registries,
                node.state.store::published,
                node.replication.reads.barrier(),
                node.membership.cluster,
                new JoinClient(config, loops),
                node.threads.tasks,
                urls -> memberList == null || memberList.admits(urls));
        HttpHandler http = new HashKvHandler(
                clusterId, node.state.store::publishedRevision, corruption::hash, joins.before(members));
        PeerListener listener = PeerListener.open(
                config,
                loops,
                AccessController.sameOriginOnly(config, new CleanPathHandler(http)),
                connections::register,
                pool);
        rollback.push(listener::beginClose);

        ServerConfig.Checks checks = config.cluster().checks();
        if (versions.isTooOld()) {
            throw new StartupException(versions.tooOldMessage());
        }
        versions.start(node.threads.maintenance, checks.downgradeCheckInterval());
        if (config.features().isEnabled(FeatureGates.INITIAL_CORRUPT_CHECK) && !corruption.initialCheck()) {
            String error = self + " found data inconsistency with peers";
            LOG.atError().addKeyValue("error", error).log("checkInitialHashKV failed");
            throw new StartupException(error);
        }
        if (checks.corruptCheckInterval().isPositive()) {
            corruption.startPeriodicCheck(checks.corruptCheckInterval());
        }
        if (config.features().isEnabled(FeatureGates.COMPACT_HASH_CHECK)) {
            corruption.startCompactHashCheck(checks.compactHashCheckInterval());
        }
        return listener;
    }

    /**
     * Commits this member's name and client URLs. A member that has joined automatically is also promoted to a voter.
     */
    private CompletableFuture<Void> enterCluster(Node node, EventLoops loops) {
        List<String> clientUrls = ServerUrl.toStrings(config.client().advertiseUrls());
        if (!config.cluster().isAuto()) {
            return node.membership.publish(clientUrls);
        }
        var promotion = new AutoPromotion(
                config.cluster(),
                node.raft,
                node.state.registries.members(),
                node.membership.cluster,
                node.threads.tasks);
        promotion.stopWhenExcluded(new JoinClient(config, loops), node.stopped()::complete);
        return node.membership.awaitLeader().thenCompose(_ -> promotion.run(() -> node.membership.publish(clientUrls)));
    }

    /** Waits for a step that needs a quorum. */
    private void awaitCluster(Node node, CompletableFuture<?> step) throws StartupException {
        try {
            CompletableFuture.anyOf(step, node.stopped()).get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartupException("interrupted while waiting for a leader", e);
        } catch (ExecutionException e) {
            if (!node.stopped().isDone()) {
                Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
                throw new StartupException("cannot join the cluster: " + cause.getMessage(), e);
            }
        }
        // A stopping node also fails the proposal; report why it stopped instead.
        if (node.stopped().isDone()) {
            Throwable reason = node.stopped().join();
            String message = String.valueOf(reason.getMessage());
            if (reason instanceof MemberRemovedException) {
                throw new StartupException(message, reason);
            }
            boolean membershipError = reason instanceof MemberLostException || reason instanceof BootstrapException;
            throw new StartupException(membershipError ? message : "Raft failed during startup: " + message);
        }
    }

    /** Returns null if tracing is disabled, in which case OpenTelemetry is never loaded. */
    private @Nullable Tracing startTracing() {
        if (!config.monitoring().tracing().enabled()) {
            return null;
        }
        Tracing tracing = Tracing.start(config.monitoring().tracing());
        rollback.push(tracing::close);
        return tracing;
    }

    private RawHandler decorate(String method, RawHandler handler, @Nullable Tracing tracing) {
        RawHandler intercepted = environment.interceptor().apply(method, handler);
        return tracing == null ? intercepted : tracing.trace(method, intercepted);
    }

    private HttpHandler clientHandler(Node node, MonitoringHandler monitoring, @Nullable HttpHandler gateway) {
        ServerConfig.Http http = config.http();
        DebugHandler debug = new DebugHandler(
                () -> DebugHandler.variables(
                        environment.commandLine(),
                        node.raft.identity().memberId().toString(),
                        node.raft.status()),
                http.debugEndpoints(),
                node.threads.scrapes);
        ConsoleHandler console = http.console()
                ? new ConsoleHandler(node.threads.scrapes, http.listenUrls().isEmpty())
                : null;
        HttpHandler routes =
                new ClientHandler(node.state.registries.version()::withPatch, monitoring, debug, gateway, console);
        return AccessController.forClients(config, new CleanPathHandler(routes));
    }

    /** Applies {@code --bootstrap-defrag-threshold-megabytes}. Unlike etcd, the member serves while it defragments. */
    private void maybeDefragment(Node node) {
        long thresholdMegabytes = config.storage().defragThresholdMegabytes();
        if (thresholdMegabytes == 0) {
            return;
        }
        long sizeBytes = node.state.store.sizeBytes();
        long inUseBytes = node.state.store.sizeInUseBytes();
        if ((sizeBytes - inUseBytes) >> 20 < thresholdMegabytes) {
            LOG.atInfo()
                    .addKeyValue("current-db-size-bytes", sizeBytes)
                    .addKeyValue("current-db-size-in-use-bytes", inUseBytes)
                    .addKeyValue("bootstrap-defrag-threshold-megabytes", thresholdMegabytes)
                    .log("Skipping defragmentation");
            return;
        }
        node.maintenance.defragmentAutomatically(error -> {
            if (error != null) {
                LOG.atWarn().addKeyValue("error", error.toString()).log("failed to defragment");
            }
        });
    }
}
