/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.base.Supervisor;
import dev.nightjar.bootstrap.datadir.Corruption;
import dev.nightjar.bootstrap.datadir.DataDirectory;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.MemberDisk;
import dev.nightjar.bootstrap.datadir.NodeFiles;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.state.ApiError;
import dev.nightjar.wire.memory.ResourcePool;
import io.netty.channel.EventLoop;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A running cluster member, the counterpart of etcd's {@code EtcdServer}. It owns the files and threads, and four parts,
 * each of which uses only those before it: {@link NodeState}, {@link NodeReplication}, {@link NodeMembership} and
 * {@link NodeMaintenance}. They stop in the reverse order.
 *
 * <p>Only the classes that wire the server together may use the node and its parts; all others receive the components
 * they need. Thread-safe.
 */
public final class Node implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Node.class);

    /** Lets the request that found corruption receive its error before the member stops. */
    private static final long CORRUPTION_STOP_DELAY_MILLIS = 250;

    public final NodeSettings settings;
    public final ResourcePool pool;
    public final NodeThreads threads;
    public final NodeState state;
    public final NodeReplication replication;
    public final NodeMembership membership;
    public final NodeMaintenance maintenance;
    public final RaftStatus raft;

    private final NodeFiles files;
    private final CompletableFuture<Throwable> stopped = new CompletableFuture<>();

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
            NodeObservers observers)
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
                    settings.quotaBytes(),
                    settings.budget());
            node = new Node(settings, files, threads, network, observers);
            node.startBackgroundTasks();
            eventLoops.forEach(node.state.watchShards::open);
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
            NodeSettings settings, DataDirectory directory, FileSystem disk, NodeObservers observers) {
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

    private Node(
            NodeSettings settings, NodeFiles files, NodeThreads threads, PeerNetwork network, NodeObservers observers)
            throws UnusableFilesException {
        this.settings = settings;
        this.pool = settings.pool();
        this.files = files;
        this.threads = threads;
        Identity identity = files.identity();
        AutomaticActionObserver automaticActions = observers.automaticActions();
        state = new NodeState(settings, files, threads, observers, stopped);
        replication = new NodeReplication(settings, files, threads, network, state, automaticActions, stopped::isDone);
        membership = new NodeMembership(
                settings, identity, threads, network, state, replication, automaticActions, stopped::complete);
        maintenance =
                new NodeMaintenance(settings, files, threads, state, replication, membership.reconciler, observers);
        raft = new RaftStatus(
                identity,
                replication.consensus,
                state.registries.members(),
                state.registries.alarms(),
                membership.lifecycle,
                state.events,
                replication.watchdog,
                replication.stateLimit);
    }

    private void startBackgroundTasks() {
        threads.prestart();
        Supervisor supervisor = Supervisor.current();
        supervisor.onFailure(state.events::onError);
        var _ = stopped.thenAccept(supervisor::fail);
        // A failed member rejects writes even before it is closed.
        Supervisor.observe(stopped.thenRun(replication.proposer::close));
        Supervisor.observe(state.store.corruption().thenAccept(this::onCorruption));

        maintenance.start();
        replication.start();
        membership.start();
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
                () -> state.events.onError(cause), CORRUPTION_STOP_DELAY_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Completes with the cause when the member has failed or was removed. The caller must then close it. */
    public CompletableFuture<Throwable> stopped() {
        return stopped;
    }

    /** See {@link NodeFiles#standbyDirectory}. */
    public Path standbyDirectory() {
        return files.standbyDirectory();
    }

    /** Stops the member and closes its files. Writes that have not been applied fail with {@link ApiError#STOPPED}. */
    @Override
    public void close() {
        Supervisor.runAll(maintenance::close, membership::close, replication::close, threads::close, files::close);
    }
}
