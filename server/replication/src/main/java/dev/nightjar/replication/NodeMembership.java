/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static dev.nightjar.replication.NodeThreads.TICK_MILLIS;
import static dev.nightjar.replication.NodeThreads.repeat;

import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.peer.PeerQueries;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.v1.MemberStatus;
import dev.nightjar.replication.membership.MemberLifecycle;
import dev.nightjar.replication.membership.MemberStatusCollector;
import dev.nightjar.replication.membership.MembershipReconciler;
import dev.nightjar.replication.membership.MembershipRequests;
import dev.nightjar.replication.membership.ReplicaRole;
import dev.nightjar.state.cluster.MemberRegistry;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Consumer;

/** The part of a node that enters and leaves the cluster, and executes membership changes. Thread-safe. */
public final class NodeMembership {
    public final ClusterAdmin cluster;

    final MembershipReconciler reconciler;
    final MemberLifecycle lifecycle;

    private final NodeSettings settings;
    private final MemberId self;
    private final ScheduledExecutorService ticker;
    private final NodeState state;
    private final NodeReplication replication;
    private final MembershipRequests requests;
    private final ReplicaRole replicaRole;

    NodeMembership(
            NodeSettings settings,
            Identity identity,
            NodeThreads threads,
            PeerNetwork network,
            NodeState state,
            NodeReplication replication,
            AutomaticActionObserver automaticActions,
            Consumer<Throwable> stop) {
        this.settings = settings;
        this.self = identity.memberId();
        this.ticker = threads.ticker;
        this.state = state;
        this.replication = replication;
        MemberRegistry members = state.registries.members();
        Consensus consensus = replication.consensus;
        PeerQueries queries = replication.queries;
        reconciler = new MembershipReconciler(
                self,
                consensus,
                members,
                network,
                replication.proposer,
                threads.named("nightjar-membership"),
                settings.timing().election(),
                settings.replicas().limit(),
                replication.stateLimit::checkPromotion);
        requests = new MembershipRequests(
                self,
                consensus,
                replication.reads.barrier(),
                members,
                network,
                queries,
                reconciler,
                threads.tasks,
                replication.timeouts);
        lifecycle = new MemberLifecycle(identity, consensus, members, network, replication.proposer, ticker, stop);
        replicaRole = new ReplicaRole(self, settings.replicas().requested(), members, requests, ticker);
        var statuses = new MemberStatusCollector(self, members::all, queries, this::localStatus, System::nanoTime);
        cluster = new ClusterAdmin(requests, statuses, network::connectedSinceNanos, automaticActions);
    }

    void start() {
        repeat(ticker, TICK_MILLIS, reconciler::tick);
        repeat(ticker, TICK_MILLIS, lifecycle::tick);
    }

    /** Completes once this member has had a leader, and has recorded that. */
    public CompletableFuture<Void> awaitLeader() {
        return replicaRole
                .validate()
                .thenCompose(_ -> state.events.firstLeader())
                .thenCompose(_ -> replication.identityCheck.markJoined());
    }

    /** Replicates this member's name and client URLs once there is a leader; completes when it is ready to serve. */
    public CompletableFuture<Void> publish(List<String> clientUrls) {
        Member attributes = settings.self().toBuilder()
                .setID(self.value())
                .clearClientURLs()
                .addAllClientURLs(clientUrls)
                .build();
        return awaitLeader()
                .thenCompose(_ -> replicaRole.acquire())
                .thenComposeAsync(_ -> lifecycle.publish(attributes), ticker)
                .thenRun(replicaRole::log);
    }

    /** Transfers leadership before a shutdown, if possible. Blocks for at most the request timeout. */
    public void tryTransferLeadership() {
        lifecycle.tryTransferLeadership(settings.requestTimeout());
    }

    void close() {
        requests.close();
    }

    private MemberStatus localStatus() {
        return MemberStatus.newBuilder()
                .setRevision(state.store.publishedRevision())
                .setAppliedIndex(replication.consensus.status().appliedIndex())
                .setDbSize(state.store.sizeBytes())
                .setDbSizeQuota(settings.reportedQuotaBytes())
                .setNightjarVersion(settings.nightjarVersion())
                .addAllProblems(replication.diagnosis.ownProblems())
                .build();
    }
}
