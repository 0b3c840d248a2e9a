/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.bootstrap.datadir.DiskReserve;
import dev.nightjar.bootstrap.datadir.NodeFiles;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.compaction.Compaction;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.replication.admission.QuotaUsage;
import dev.nightjar.replication.admission.RetentionLimiter;
import dev.nightjar.replication.maintenance.StoreMaintenance;
import dev.nightjar.replication.proposal.LeaseClock;
import dev.nightjar.replication.proposal.PendingProposals;
import dev.nightjar.state.apply.Applier;
import dev.nightjar.state.apply.OperationCounts;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.lease.Lessor;
import dev.nightjar.watch.WatchableStore;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;

/**
 * The part of a node that applies the Raft log: the store, the registries, the watches and the state machine that
 * updates them. Raft applies entries while the other parts are still being created, so this part uses none of them.
 * Thread-safe.
 */
public final class NodeState {
    public final StoreReader store;
    public final Supplier<Compaction> compaction;
    public final DiskReserve diskReserve;
    public final Registries registries;
    public final WatchShards watchShards;
    public final OperationCounts counts;
    public final RetentionLimiter retentionLimiter = new RetentionLimiter();
    public final LeaseClock leaseClock = new LeaseClock(System::nanoTime);

    final ResponseBudget responseBudget;
    final NodeEvents events;
    final PendingProposals pending;
    final NodeStateMachine stateMachine;

    /** Created here because applied entries trigger its jobs. {@link NodeMaintenance} starts and stops it. */
    final StoreMaintenance storeMaintenance;

    private final ResourcePool pool;
    private final WatchableStore watches;

    NodeState(
            NodeSettings settings,
            NodeFiles files,
            NodeThreads threads,
            NodeObservers observers,
            CompletableFuture<Throwable> stopped) {
        MemberId self = files.identity().memberId();
        pool = settings.pool();
        responseBudget = new ResponseBudget(pool.readBytes(), pool::readLimit, pool.maxReadBytes());
        MvccStore writer = files.writableStore();
        store = writer;
        compaction = writer::compaction;
        diskReserve = files.reserve();
        registries = new Registries(writer, files.takeLeases(), observers.logins());
        storeMaintenance = new StoreMaintenance(
                writer,
                () -> QuotaUsage.of(
                        store, settings.quotaBytes(), registries.members().isReplica(self.value())),
                threads.maintenance,
                settings.compaction(),
                stopped::complete,
                diskReserve::lend,
                System::nanoTime,
                observers.maintenance());
        Lessor lessor = registries.lessor();
        long electionMillis = settings.timing().election().toMillis();
        events = new NodeEvents(
                self,
                lessor,
                term -> lessor.promote(term, leaseClock::millis, electionMillis),
                storeMaintenance,
                start -> files.peerIdentities().onTermStarted(start),
                stopped);
        watches = new WatchableStore(store.changes(), settings.watchLimits(), observers.watch());
        watchShards = new WatchShards(watches, threads.history, threads.tasks, retentionLimiter, events::onError);
        Applier applier =
                new Applier(writer, watches, registries, responseBudget, observers.apply(), files.newStagingArea());
        counts = applier.counts();
        pending = new PendingProposals(self, ThreadLocalRandom.current().nextLong(), responseBudget);
        stateMachine =
                new NodeStateMachine(writer, applier, pending, events, threads.maintenance, observers.maintenance());
    }

    /** Returns whether no key, user or role has ever been written, and there is no lease. */
    boolean isUnused() {
        return store.publishedRevision() <= 1
                && registries.auth().view().revision() <= 1
                && registries.lessor().all().isEmpty();
    }

    /** Tells the pool what the server holds. The cache of recent changes shrinks when it exceeds the free memory. */
    void updateMemoryUse() {
        long freeHeapBytes = pool.free(Resource.HEAP);
        long replacedBytes = retentionLimiter.limitReplacedIndexes(store.replacedHeapBytes(), freeHeapBytes);
        pool.setServerUse(
                Resource.HEAP,
                Use.CACHES,
                watches.limitHistory(freeHeapBytes)
                        + replacedBytes
                        + store.compaction().heapBytes());
        pool.setServerUse(
                Resource.OFF_HEAP,
                Use.CACHES,
                retentionLimiter.limitReplacedIndexes(store.replacedOffHeapBytes(), pool.free(Resource.OFF_HEAP)));
    }
}
