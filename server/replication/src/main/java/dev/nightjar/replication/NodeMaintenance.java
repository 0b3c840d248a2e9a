/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static dev.nightjar.replication.NodeThreads.TICK_MILLIS;
import static dev.nightjar.replication.NodeThreads.repeat;

import dev.nightjar.base.Supervisor;
import dev.nightjar.bootstrap.datadir.NodeFiles;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.replication.admission.AutoDisarm;
import dev.nightjar.replication.admission.StateLimit;
import dev.nightjar.replication.admission.StoreQuota;
import dev.nightjar.replication.maintenance.AutoCompaction;
import dev.nightjar.replication.maintenance.Defragmenter;
import dev.nightjar.replication.maintenance.MaintenanceObserver;
import dev.nightjar.replication.maintenance.SnapshotTrigger;
import dev.nightjar.replication.maintenance.SpaceReclaimer;
import dev.nightjar.replication.maintenance.StoreMaintenance;
import dev.nightjar.replication.membership.MembershipReconciler;
import dev.nightjar.wire.memory.Resource;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The part of a node that bounds its use of disk and memory in the background: Raft snapshots, compaction,
 * defragmentation, and the periodic checks of the limits. Thread-safe.
 */
public final class NodeMaintenance {
    public final Defragmenter defragmenter;
    public final MaintenanceObserver observer;

    private final NodeSettings settings;
    private final NodeFiles files;
    private final NodeThreads threads;
    private final NodeState state;
    private final NodeReplication replication;
    private final MembershipReconciler reconciler;
    private final StoreMaintenance storeMaintenance;
    private final AutomaticActionObserver automaticActions;
    private volatile boolean closing;

    NodeMaintenance(
            NodeSettings settings,
            NodeFiles files,
            NodeThreads threads,
            NodeState state,
            NodeReplication replication,
            MembershipReconciler reconciler,
            NodeObservers observers) {
        this.settings = settings;
        this.files = files;
        this.threads = threads;
        this.state = state;
        this.replication = replication;
        this.reconciler = reconciler;
        storeMaintenance = state.storeMaintenance;
        observer = observers.maintenance();
        automaticActions = observers.automaticActions();
        defragmenter = new Defragmenter(
                files,
                storeMaintenance,
                replication.consensus,
                () -> state.events.leader() != null,
                replication.proposer,
                threads.ticker,
                threads.tasks,
                observer);
    }

    void start() {
        ScheduledExecutorService ticker = threads.ticker;
        StoreReader store = state.store;
        StoreQuota quota = replication.quota;
        StateLimit stateLimit = replication.stateLimit;

        state.events.setSnapshotTrigger(new SnapshotTrigger(
                settings.snapshotCount(),
                replication.consensus.status().snapshotIndex(),
                reconciler::isLogNeededByFollower,
                state.diskReserve::sampledUsableBytes,
                state.stateMachine::snapshotCopyBytes,
                replication.consensus::snapshot));
        storeMaintenance.start();
        new SpaceReclaimer(
                        state.diskReserve,
                        storeMaintenance::isMerging,
                        () -> state.stateMachine.snapshotCopyBytes() == 0
                                && !reconciler.isLogNeededByFollower()
                                && !reconciler.isAnyMemberDisconnected(),
                        store::sizeBytes,
                        defragmenter::forceSnapshot,
                        replication.consensus::snapshot)
                .start(threads.maintenance);
        long retentionMillis =
                TimeUnit.NANOSECONDS.toMillis(settings.compaction().retention());
        new AutoCompaction(
                        settings.compaction(),
                        ticker,
                        System::nanoTime,
                        store::publishedRevision,
                        () -> state.events.isLeader()
                                && !state.registries.standby().isReadOnly(),
                        replication.writes::submitAutomatically,
                        new AutoCompaction.StoredTimes(
                                replication.clock::millis,
                                () -> store.times().lastMillis(),
                                millis -> CompletableFuture.supplyAsync(
                                        () -> store.findRevision(store.times().subtract(millis, retentionMillis)),
                                        threads.maintenance)))
                .start();

        repeat(threads.directoryCheck, TICK_MILLIS, files::checkDirectories);
        repeat(
                ticker,
                replication.watchdog.interval().toMillis(),
                () -> quota.checkAdditions(state.counts.puts.sum() + state.counts.leasesGranted.sum(), ticker));
        repeat(ticker, TICK_MILLIS, () -> {
            stateLimit.tick();
            state.updateMemoryUse();
        });
        repeat(ticker, TICK_MILLIS, () -> storeMaintenance.onIndexUsage(stateLimit.usage(Resource.OFF_HEAP)));
        repeat(ticker, TICK_MILLIS, () -> quota.checkReaders(state.retentionLimiter));

        var alarmLog = new AlarmLog();
        repeat(ticker, TICK_MILLIS, () -> alarmLog.update(replication.diagnosis.alarms()));

        AutoDisarm.serveHeadroom(replication.queries, quota);
        if (settings.autoDisarm()) {
            var autoDisarm = new AutoDisarm(
                    files.identity().memberId(),
                    state.registries,
                    quota,
                    this::defragmentAutomatically,
                    replication.reads.barrier(),
                    replication.queries,
                    replication.writes::submitAutomatically,
                    ticker);
            repeat(ticker, AutoDisarm.TICK_MILLIS, () -> autoDisarm.tick(store.compactedRevision()));
        }
    }

    /** Runs a defragmentation that no client has requested, and reports it as an automatic action. */
    public void defragmentAutomatically(Consumer<@Nullable Exception> callback) {
        defragmenter.defragment(failure -> {
            automaticActions.onDefragmented(failure);
            callback.accept(failure);
        });
    }

    /** Fails the calls that wait for a physical compaction, which would delay a shutdown. */
    public void failCompactionWaiters() {
        storeMaintenance.failCompactionWaiters();
    }

    /** Returns whether the member is shutting down, so that long tasks can abort. */
    public boolean isClosing() {
        return closing;
    }

    void close() {
        closing = true;
        Supervisor.runAll(state.diskReserve::close, storeMaintenance::close);
    }
}
