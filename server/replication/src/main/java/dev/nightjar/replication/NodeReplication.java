/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static dev.nightjar.replication.NodeThreads.TICK_MILLIS;
import static dev.nightjar.replication.NodeThreads.repeat;

import dev.nightjar.base.Supervisor;
import dev.nightjar.bootstrap.datadir.NodeFiles;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.bootstrap.handshake.IdentityCheck;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.peer.PeerQueries;
import dev.nightjar.peer.RaftTransport;
import dev.nightjar.replication.admission.MemberLimits;
import dev.nightjar.replication.admission.StateLimit;
import dev.nightjar.replication.admission.StoreQuota;
import dev.nightjar.replication.proposal.ClusterClock;
import dev.nightjar.replication.proposal.LeaseProposer;
import dev.nightjar.replication.proposal.LeaseRouter;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.replication.proposal.Proposer;
import dev.nightjar.replication.proposal.ReadBarrier;
import dev.nightjar.state.apply.InitialState;
import dev.nightjar.state.cluster.MemberRegistry;
import dev.nightjar.state.lease.Lessor;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/**
 * The part of a node that runs Raft, and the reads, writes and lease operations that go through it.
 *
 * <p>Writes go through the {@link WritePath} into the Raft log and are applied by {@link NodeStateMachine}.
 * Linearizable reads wait at the {@link ReadBarrier}; all reads then use the published state directly. Thread-safe.
 */
public final class NodeReplication {
    private static final long TIMEOUT_CHECK_MILLIS = 500;

    public final Consensus consensus;
    public final IdentityCheck identityCheck;
    public final PeerQueries queries;
    public final ReadPath reads;
    public final ClusterClock clock;
    public final Proposer proposer;
    public final WritePath writes;
    public final StateLimit stateLimit;
    public final StoreQuota quota;
    public final LeaseProposer leaseProposer;
    public final LeaseRouter leaseRouter;
    public final CommitMonitor commits;
    public final Diagnosis diagnosis;

    final Proposer.Timeouts timeouts;
    final Watchdog watchdog;

    private final NodeThreads threads;
    private final NodeState state;

    /** Starts Raft, which applies entries to {@code state} from then on. */
    NodeReplication(
            NodeSettings settings,
            NodeFiles files,
            NodeThreads threads,
            PeerNetwork network,
            NodeState state,
            AutomaticActionObserver automaticActions,
            BooleanSupplier isStopped)
            throws UnusableFilesException {
        this.threads = threads;
        this.state = state;
        MemberId self = files.identity().memberId();
        StoreReader store = state.store;
        MemberRegistry members = state.registries.members();
        Lessor lessor = state.registries.lessor();
        Duration election = settings.timing().election();
        timeouts = new Proposer.Timeouts(election, settings.requestTimeout());

        consensus = files.startConsensus(members, state.stateMachine, new RaftTransport(network));
        identityCheck = new IdentityCheck(
                self,
                files.peerIdentities(),
                members,
                state.events::leader,
                consensus.membership()::isRequired,
                new IdentityCheck.State(
                        () -> InitialState.digest(store),
                        () -> state.registries.epochs().timeline().takeoverIndex(),
                        state.stateMachine::lastApplied,
                        state::isUnused),
                state.events::onError);
        queries = new PeerQueries(network, threads.tasks);
        watchdog = new Watchdog(self, consensus, queries, state.diskReserve::isFull, election);

        var readBarrier = new ReadBarrier(consensus, threads.tasks, isStopped, timeouts.request());
        reads = new ReadPath(readBarrier, store, state.responseBudget, threads.readers, threads.coldReaders);

        var memberLimits = new MemberLimits(
                self, consensus.membership(), settings.pool(), settings.budget().limitsIndex(), queries);
        stateLimit = new StateLimit(store, state.registries, settings.pool(), memberLimits);
        diagnosis = new Diagnosis(
                self, state.registries, () -> state.events.leader() != null, watchdog, state.diskReserve, stateLimit);
        quota = new StoreQuota(
                files,
                state.storeMaintenance::isMerging,
                state.registries,
                readBarrier,
                this::submitAlarm,
                watchdog::isClusterOutOfSpace,
                threads.tasks,
                settings.quotaBytes(),
                stateLimit);
        clock = new ClusterClock(self, settings.clock(), members::all, network, store::times);
        proposer = new Proposer(
                state.pending,
                consensus,
                lessor,
                clock,
                network,
                threads.tasks,
                threads.ticker,
                timeouts,
                settings.budget().backlogBytes(),
                quota);
        writes = new WritePath(proposer, state.storeMaintenance, automaticActions, threads.ticker);

        leaseProposer = new LeaseProposer(
                lessor,
                System::nanoTime,
                proposer::submitAsLeader,
                term -> consensus.confirmLeadership(term, timeouts.request()),
                threads.ticker);
        leaseRouter = new LeaseRouter(self, lessor, leaseProposer, consensus, queries, timeouts);
        commits = new CommitMonitor(consensus, queries, this::isWaitingForCommits, election.plus(election));
    }

    /** Schedules the periodic checks, retries and timeouts. */
    void start() {
        long watchdogMillis = watchdog.interval().toMillis();
        repeat(threads.watchdog, watchdogMillis, watchdog::tick);
        repeat(threads.watchdog, watchdogMillis, commits::tick);
        repeat(threads.ticker, TIMEOUT_CHECK_MILLIS, proposer::expirePending);
        repeat(threads.ticker, TICK_MILLIS, proposer::retryPending);
        repeat(threads.ticker, TICK_MILLIS, leaseProposer::tick);
        repeat(threads.ticker, TIMEOUT_CHECK_MILLIS, clock::checkSkew);
    }

    /** Stops Raft, and then fails the writes that it has not applied. */
    void close() {
        Supervisor.runAll(
                proposer::stopAccepting, state.stateMachine::abortSnapshots, consensus::close, proposer::close);
    }

    private void submitAlarm(PendingWrite write) {
        writes.submit(writes.observed(write));
    }

    /** A full disk is reported separately, in a way that probes can exclude. */
    private boolean isWaitingForCommits() {
        return !state.diskReserve.isFull() && (consensus.hasPendingProposals() || proposer.pendingWrites() > 0);
    }
}
