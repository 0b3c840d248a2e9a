/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.apply.Applier;
import dev.nightjar.core.apply.OperationCounts;
import dev.nightjar.core.apply.Registries;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.ResponseBudget;
import dev.nightjar.core.watch.WatchableStore;
import dev.nightjar.server.node.Node.NodeObservers;
import dev.nightjar.server.node.datadir.IdentityCheck;
import dev.nightjar.server.node.datadir.NodeFiles;
import dev.nightjar.server.node.datadir.UnusableFilesException;
import dev.nightjar.server.node.maintenance.FreshSnapshot;
import dev.nightjar.server.node.maintenance.MaintenanceObserver;
import dev.nightjar.server.node.maintenance.SpaceAlarm;
import dev.nightjar.server.node.maintenance.StoreMaintenance;
import dev.nightjar.server.node.maintenance.StoreQuota;
import dev.nightjar.server.node.membership.MembershipRequests;
import dev.nightjar.server.node.proposal.LeaderProposals;
import dev.nightjar.server.node.proposal.LeaseKeeper;
import dev.nightjar.server.node.proposal.OwnEntries;
import dev.nightjar.server.node.proposal.PendingWrite;
import dev.nightjar.server.node.proposal.ProposalBatcher;
import dev.nightjar.server.node.proposal.ProposalPipeline;
import dev.nightjar.server.node.proposal.ProposalQueues;
import dev.nightjar.server.node.proposal.ProposalRouter;
import dev.nightjar.server.node.proposal.ReadBarrier;
import dev.nightjar.server.node.proposal.RenewalRouter;
import dev.nightjar.server.node.proposal.TimestampingConsensus;
import dev.nightjar.server.peer.EngineTransport;
import dev.nightjar.server.peer.PeerLane;
import dev.nightjar.server.peer.PeerNetwork;
import dev.nightjar.server.peer.PeerQueries;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;

/**
 * What a {@link Node} consists of, and who knows whom: its files, its log, its state and the threads between them. The
 * log runs once this is made, and {@link Housekeeping} does the rest.
 */
final class NodeParts {
    final NodeSettings settings;
    final NodeFiles files;
    final NodeThreads threads;
    final MaintenanceObserver observer;
    final WatchableStore watches;
    final Registries registries;
    final LeaseKeeper leaseKeeper;
    final LeaderProposals leaderProposals;
    final RenewalRouter renewals;
    final NodeEvents events;
    final StoreMaintenance maintenance;
    final Consensus consensus;
    final PeerNetwork network;
    final IdentityCheck identityCheck;
    final ProposalRouter router;
    final ProposalQueues batcher;
    final ReadBarrier readBarrier;
    final PeerQueries queries;
    final MembershipRequests membership;
    final OperationCounts counts;
    final ResponseBudget answers;
    final StoreQuota quota;
    final SpaceAlarm spaceAlarm;
    final Watchdog watchdog;
    final WatchLoops watchLoops;

    NodeParts(NodeSettings settings, NodeFiles files, NodeThreads threads, PeerNetwork network, NodeObservers observers)
            throws UnusableFilesException {
        this.settings = settings;
        this.files = files;
        this.network = network;
        this.threads = threads;
        this.observer = observers.maintenance();
        MemberId self = files.identity().memberId();
        Duration election = settings.timing().election();
        MvccStore store = files.store();
        this.watches = new WatchableStore(store.changes(), settings.watchLimits(), observers.watch());
        this.registries = new Registries(store, files.leases(), observers.logins());
        CompletableFuture<Throwable> stopped = new CompletableFuture<>();
        this.maintenance = new StoreMaintenance(
                store,
                threads.maintenance(),
                settings.compaction(),
                stopped::complete,
                files.reserve()::lend,
                System::nanoTime,
                observer);
        this.events = new NodeEvents(self, store, registries.lessor(), maintenance, stopped);
        this.watchLoops = new WatchLoops(watches, threads.history(), events::failed);
        long heapBytes = Runtime.getRuntime().maxMemory();
        this.answers = ResponseBudget.ofHeap(heapBytes);
        Applier applier = new Applier(store, watches, registries, answers, observers.apply());
        this.counts = applier.counts();
        OwnEntries own = new OwnEntries(self, ThreadLocalRandom.current().nextLong());
        events.onTermStarted(start -> files.ledger().termStarted(start));
        this.consensus = files.startLog(
                registries.members(),
                new NodeStateMachine(store, applier, own, events, threads.maintenance(), observer),
                new EngineTransport(network));
        this.identityCheck = new IdentityCheck(
                self,
                files.ledger(),
                registries.members(),
                () -> events.leadership().leader(),
                events::failed);
        Consensus timestamping = new TimestampingConsensus(consensus, registries.lessor(), threads.tasks());
        this.router = new ProposalRouter(own, timestamping, network, System::nanoTime, settings.requestTimeout());
        network.serve(PeerLane.WRITES, router::forwarded);
        network.serve(PeerLane.URGENT, router::forwardedUrgent);
        this.batcher = new ProposalQueues(kind -> newBatcher(own, kind.maxPendingBytes(heapBytes)));
        this.leaderProposals = new LeaderProposals(timestamping, this::rejectsQueued);
        this.leaseKeeper =
                new LeaseKeeper(registries.lessor(), System::nanoTime, leaderProposals::propose, threads.ticker());
        this.readBarrier = new ReadBarrier(consensus, threads.tasks(), stopped::isDone, settings.requestTimeout());
        this.queries = new PeerQueries(network);
        this.renewals = new RenewalRouter(
                registries.lessor(),
                consensus::status,
                leaderProposals,
                queries,
                batcher::submit,
                threads.tasks(),
                election);
        queries.serve(PeerQueries.Topic.RENEWALS, renewals::handle);
        this.watchdog = new Watchdog(self, consensus, queries, files.reserve()::isFull, election);
        queries.serve(
                PeerQueries.Topic.HEALTH,
                (_, _) -> CompletableFuture.completedFuture(watchdog.state().encode()));
        this.spaceAlarm = new SpaceAlarm(
                self, registries.alarms(), readBarrier, batcher::submit, store::sizeBytes, settings.quotaBytes());
        this.membership = new MembershipRequests(
                self, consensus, registries.members(), network, queries, batcher::submit, threads, settings);
        this.quota = new StoreQuota(
                settings.quotaBytes(), store::sizeBytes, files.reserve(), watchdog::isClusterOutOfSpace, spaceAlarm);
    }

    private boolean rejectsQueued(PendingWrite write) {
        return quota.rejectsQueued(write);
    }

    private ProposalBatcher newBatcher(OwnEntries own, long maxPendingBytes) {
        // A quarter may be in flight, where each entry is copied several times.
        var pipeline = new ProposalPipeline(
                maxPendingBytes / 4,
                files.reserve()::maxBytesInFlight,
                settings.timing().election(),
                threads.ticker());
        return new ProposalBatcher(
                own, router::propose, System::nanoTime, this::rejectsQueued, maxPendingBytes, pipeline);
    }

    FreshSnapshot freshSnapshot() {
        return new FreshSnapshot(consensus, threads.ticker(), threads.tasks(), batcher::submit);
    }
}
