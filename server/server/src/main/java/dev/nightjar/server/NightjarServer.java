/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.base.Supervisor;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.fs.OwnerOnlyFiles;
import dev.nightjar.peer.PeerConnections;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.Node;
import dev.nightjar.replication.NodeHealth;
import dev.nightjar.replication.join.ManagedMembership;
import dev.nightjar.replication.join.MemberListReconciler;
import dev.nightjar.server.listener.ClientListener;
import dev.nightjar.server.listener.ListenUrls;
import dev.nightjar.server.listener.PeerListener;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.server.trace.Tracing;
import dev.nightjar.services.audit.AuditFile;
import dev.nightjar.services.audit.AuditLog;
import dev.nightjar.standby.Standby;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.inprocess.InProcessChannel;
import dev.nightjar.wire.server.WireServer;
import java.net.SocketAddress;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A running member. Thread-safe, but {@link #close} and {@link #abort} must not be called on the server's own threads.
 *
 * <pre>{@code
 * ServerConfig config = ServerConfig.of(Map.of(
 *         "data-dir", directory.toString(),
 *         "listen-client-urls", "http://127.0.0.1:0",
 *         "advertise-client-urls", "http://127.0.0.1:0",
 *         "listen-peer-urls", "http://127.0.0.1:0"));
 * try (NightjarServer server = NightjarServer.start(config)) {
 *     SocketAddress address = server.clientAddresses().getFirst();
 *     ...
 * }
 * }</pre>
 */
public final class NightjarServer implements AutoCloseable {

    private final ServerConfig config;
    private final EventLoops loops;
    private final Node node;
    private final PeerConnections peerConnections;
    private final PeerListener peerListener;
    private final ClientListener clientListener;
    private final WireServer metricsListener;
    private final Monitors monitors;
    private final @Nullable Tracing tracing;
    private final @Nullable AuditLog auditLog;
    private final @Nullable BackupCoordinator backup;
    private final Standby standby;
    private final Supervisor supervisor = Supervisor.current();

    /** Guards {@link #closed}, and is held for the whole shutdown. */
    private final Object closeLock = new Object();

    private boolean closed;
    private volatile boolean backupIncomplete;

    /** @param memberList null without a {@link ManagedMembership} */
    record Monitors(
            NodeHealth health, Metrics metrics, @Nullable MemberListReconciler memberList) {}

    NightjarServer(
            ServerConfig config,
            EventLoops loops,
            Node node,
            PeerConnections peerConnections,
            PeerListener peerListener,
            ClientListener clientListener,
            WireServer metricsListener,
            Monitors monitors,
            @Nullable Tracing tracing,
            @Nullable AuditLog auditLog,
            @Nullable BackupCoordinator backup,
            Standby standby) {
        this.config = config;
        this.loops = loops;
        this.node = node;
        this.peerConnections = peerConnections;
        this.peerListener = peerListener;
        this.clientListener = clientListener;
        this.metricsListener = metricsListener;
        this.monitors = monitors;
        this.tracing = tracing;
        this.auditLog = auditLog;
        this.backup = backup;
        this.standby = standby;
    }

    /** Starts loading the server's libraries in the background, which speeds up a later {@link #start}. Optional. */
    public static void preload() {
        Lifecycle.preload();
    }

    /**
     * Starts a server and blocks until it serves clients, which requires a quorum.
     *
     * @throws StartupException if startup fails or the caller is interrupted; all resources have then been released
     */
    public static NightjarServer start(ServerConfig config) throws StartupException {
        return start(config, ChronoUnit.FOREVER.getDuration(), _ -> {}, null);
    }

    /**
     * Like {@link #start(ServerConfig)}, but fails if the server is not ready within the timeout.
     *
     * @param onWait receives the reason each time that the startup has to wait for other members. If it throws, the startup
     *     fails with that exception
     * @param managed null if only requests and joining members change the membership
     */
    public static NightjarServer start(
            ServerConfig config, Duration timeout, Consumer<String> onWait, @Nullable ManagedMembership managed)
            throws StartupException {
        return Lifecycle.start(
                () -> new ServerStartup(
                                config,
                                new Metrics(),
                                ServerEnvironment.DEFAULT,
                                OwnerOnlyFiles::openLog,
                                onWait,
                                managed)
                        .run(),
                TimeUnit.NANOSECONDS.convert(timeout));
    }

    /**
     * Like {@link #start(ServerConfig)}, for a server that has the process to itself.
     *
     * @param auditOpener opens the file of {@code --audit-log}
     * @param commandLine what {@code /debug/vars} shows to anybody, so without secrets
     */
    public static NightjarServer start(ServerConfig config, AuditFile.Opener auditOpener, List<String> commandLine)
            throws StartupException {
        ServerEnvironment environment = ServerEnvironment.DEFAULT.withCommandLine(commandLine);
        return Lifecycle.start(
                () -> new ServerStartup(config, new Metrics(), environment, auditOpener, _ -> {}, null).run(),
                Long.MAX_VALUE);
    }

    /** Like {@link #start(ServerConfig)}, but with injected metrics, event loops, network and disk. */
    public static NightjarServer start(ServerConfig config, Metrics metrics, ServerEnvironment environment)
            throws StartupException {
        return Lifecycle.start(
                () -> new ServerStartup(config, metrics, environment, OwnerOnlyFiles::openLog, _ -> {}, null).run(),
                Long.MAX_VALUE);
    }

    /** Returns the bound addresses of the gRPC listener. */
    public List<SocketAddress> clientAddresses() {
        return clientListener.grpcAddresses();
    }

    /** Returns {@code --listen-client-urls} with the bound ports. */
    public List<ServerUrl> clientUrls() {
        return ListenUrls.withBoundPorts(config.client().listenUrls(), clientAddresses());
    }

    /** Returns {@code --listen-peer-urls} with the bound ports. */
    public List<ServerUrl> peerUrls() {
        return peerListener.urls();
    }

    /** Returns {@code --listen-client-http-urls} with the bound ports. */
    public List<ServerUrl> httpUrls() {
        return ListenUrls.withBoundPorts(config.http().listenUrls(), clientListener.httpAddresses());
    }

    /** Returns {@code --listen-metrics-urls} with the bound ports. */
    public List<ServerUrl> metricsUrls() {
        return ListenUrls.withBoundPorts(config.http().metricsUrls(), metricsListener.addresses());
    }

    /** Returns a channel to all services for callers in this JVM. Its calls fail once the server closes. */
    public InProcessChannel inProcess() {
        return clientListener.inProcess();
    }

    /** Returns the oldest revision that this member can still read; 0 or less before the first compaction. */
    public long compactedRevision() {
        return node.state.store.compactedRevision();
    }

    /** Returns the member ID in hexadecimal. */
    public String memberId() {
        return node.raft.identity().memberId().toString();
    }

    /** Returns the members of the cluster, as far as this member has applied their changes. */
    public List<Member> members() {
        return node.state.registries.members().all();
    }

    /** Returns null without a {@link ManagedMembership}, and until the other members have been queried once. */
    public MemberListReconciler.@Nullable Status memberListStatus() {
        return monitors.memberList == null ? null : monitors.memberList.status();
    }

    public Metrics metrics() {
        return monitors.metrics;
    }

    /** Returns the current term if this member considers itself the leader, otherwise 0. */
    public long leaderTerm() {
        if (failure() != null) {
            return 0;
        }
        ConsensusStatus status = node.raft.status();
        return status.isLeader() ? status.term() : 0;
    }

    /** Returns whether this member knows of a leader. */
    public boolean hasLeader() {
        return failure() == null && monitors.health.hasLeader();
    }

    /** Returns the fault injection hooks for tests. */
    public FaultHooks faultHooks() {
        return new FaultHooks(
                node.state.store, node.state.registries, node.replication.writes, node.state.watchShards, loops.all());
    }

    /** Returns a future that completes with the cause when the server cannot continue. It must still be closed. */
    public CompletableFuture<Throwable> stopped() {
        return node.stopped();
    }

    /** Returns why the server cannot continue, or null. Unlike {@link #stopped}, this is not delayed by a full heap. */
    public @Nullable Throwable failure() {
        return supervisor.failure();
    }

    /** Adds an idempotent handler that runs when the server cannot continue, on a thread that may close the server. */
    public void onFailure(Consumer<Throwable> handler) {
        supervisor.onFailure(handler);
    }

    /**
     * Shuts down gracefully: drains client calls for up to one request timeout, completes the backup, transfers leadership, and closes the
     * Raft log and the store. Blocks uninterruptibly until the server has stopped. Idempotent. After an
     * {@link Error}, it aborts instead.
     */
    @Override
    public void close() {
        if (supervisor.hasError()) {
            abort();
            return;
        }
        Duration grace = config.raft().electionTimeout().multipliedBy(2).plusSeconds(5);
        stop(() -> clientListener.drain(grace, loops.all().getFirst()), () -> {
            if (backup != null && failure() == null) {
                backupIncomplete =
                        !backup.flush(Objects.requireNonNull(config.backup()).shutdownTimeout());
            }
            node.membership.tryTransferLeadership();
        });
    }

    /** Returns whether {@link #close} has given up on changes that this member should have backed up. */
    public boolean isBackupIncomplete() {
        return backupIncomplete;
    }

    /** Like {@link #close}, but without draining calls or transferring leadership, which approximates a crash. */
    public void abort() {
        stop(clientListener::abort, () -> {});
    }

    private void stop(Runnable stopClients, Runnable handOver) {
        Runnable[] steps = {
            () -> closed = true,
            monitors.health::onClientPortsClosing,
            node.state.leaseClock::stop,
            node.maintenance::failCompactionWaiters,
            standby::close,
            stopClients,
            () -> supervisor.await(metricsListener.shutdown(Duration.ZERO)),
            tracing == null ? () -> {} : tracing::close,
            handOver,
            backup == null ? () -> {} : backup::close,
            peerListener::beginClose,
            node::close,
            peerListener::close,
            peerConnections::close, // Raft needs its outgoing connections until the node has closed
            loops::close,
            auditLog == null ? () -> {} : auditLog::close
        };
        try {
            synchronized (closeLock) {
                if (!closed) {
                    Lifecycle.stop(supervisor, steps);
                }
            }
        } finally {
            supervisor.close();
        }
    }
}
