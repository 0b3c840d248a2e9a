/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.bootstrap.datadir.DiskReserve;
import dev.nightjar.config.FeatureGates;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.replication.ClusterAdmin;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.WatchShards;
import dev.nightjar.replication.Watchdog.StorageFault;
import dev.nightjar.replication.admission.StateLimit;
import dev.nightjar.replication.proposal.ClusterClock;
import dev.nightjar.replication.proposal.LeaseProposer;
import dev.nightjar.replication.proposal.Proposer;
import dev.nightjar.replication.proposal.ReadBarrier;
import dev.nightjar.standby.Standby;
import dev.nightjar.state.apply.OperationCounts;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.cluster.MemberRegistry;
import dev.nightjar.state.cluster.RaftIndex;
import dev.nightjar.state.cluster.StandbyRegistry;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Binds the metrics that are read from the node and its store at scrape time. */
public final class NodeMetrics {
    private NodeMetrics() {}

    public static void bindRaft(
            Metrics metrics, RaftStatus raft, StoreReader store, Proposer proposer, ReadBarrier barrier) {
        metrics.hasLeader.bind(() -> raft.hasLeader() ? 1 : 0);
        metrics.isLeader.bind(() -> raft.status().isLeader() ? 1 : 0);
        metrics.isLearner.bind(() -> raft.isLearner() ? 1 : 0);
        metrics.isReadReplica.bind(() -> raft.isReadReplica() ? 1 : 0);
        metrics.stalled.bind(() -> {
            StorageFault fault = raft.storageFault();
            return fault != null && fault.stalled() ? 1 : 0;
        });
        metrics.leaderChangesSeen.bind(raft::leaderChanges);
        metrics.proposalsCommitted.bind(() -> RaftIndex.reported(raft.status().committedIndex(), store));
        metrics.proposalsApplied.bind(() -> RaftIndex.reported(raft.status().appliedIndex(), store));
        metrics.proposalsPending.bind(proposer::pendingWrites);
        metrics.slowReadIndexes.bind(barrier::timeoutCount);
        metrics.readIndexesFailed.bind(barrier::retryCount);
    }

    public static void bindCluster(
            Metrics metrics, MemberId self, Registries registries, ClusterAdmin cluster, ClusterClock clock) {
        metrics.clockSkew.bind(clock::skewSeconds);
        metrics.leases.bind(() -> registries.lessor().all().size());
        metrics.authRevision.bind(() -> registries.auth().view().revision());
        metrics.serverId.labelValues(self.toString()).set(1);
        metrics.clusterVersion.bind(() -> {
            String version = registries.version().current();
            return version.isEmpty() ? Set.of() : Set.of(List.of(version));
        });
        metrics.knownPeers.bind(() -> peerLabels(self, registries, _ -> true));
        metrics.peerUrls.bind(() -> peerUrlLabels(registries.members()));
        Predicate<MemberId> connected = member -> cluster.connectedSinceNanos().applyAsLong(member) != 0;
        metrics.activePeers.bind(() -> peerLabels(self, registries, connected));
        metrics.alarms.bind(() -> registries.alarms().all().stream()
                .map(alarm -> List.of(
                        new MemberId(alarm.getMemberID()).toString(),
                        alarm.getAlarm().name()))
                .collect(Collectors.toSet()));
    }

    private static Set<List<String>> peerUrlLabels(MemberRegistry members) {
        Set<List<String>> labels = new HashSet<>();
        members.all()
                .forEach(member -> member.getPeerURLsList()
                        .forEach(url -> labels.add(List.of(member.getIsLearner() ? "learner" : "voter", url))));
        members.blockedUrls().forEach(url -> labels.add(List.of("removed", url)));
        return labels;
    }

    public static void bindConfig(Metrics metrics, long quotaBytes, FeatureGates features) {
        metrics.quotaBackendBytes.bind(() -> quotaBytes);
        FeatureGates.stages()
                .forEach((name, stage) ->
                        metrics.features.labelValues(name, stage).set(features.isEnabled(name) ? 1 : 0));
    }

    public static void bindWatches(Metrics metrics, WatchShards watchShards) {
        new WatchLagMetrics(() -> watchShards.stats(0), WatchLagMetrics.COLLECT_TIMEOUT).bind(metrics);
    }

    public static void bindStore(Metrics metrics, StoreReader store, DiskReserve reserve) {
        metrics.diskFull.bind(() -> reserve.isFull() ? 1 : 0);
        metrics.dbTotalSize.bind(store::sizeBytes);
        metrics.dbTotalSizeInUse.bind(store::sizeInUseBytes);
        metrics.indexBytes.bind(store::indexBytes);
        metrics.deletedBytes.bind(store::deletedBytes);
        metrics.keysTotal.bind(store::keyCount);
        metrics.currentRevision.bind(store::publishedRevision);
        metrics.compactRevision.bind(store::compactedRevision);
        metrics.compactedKeys.bind(() -> store.compaction().droppedRecords());
        metrics.openReads.bind(store::pinnedRevisions);
    }

    public static void bindPool(Metrics metrics, ResourcePool pool) {
        for (Resource resource : Resource.values()) {
            metrics.resourceLimit.bind(() -> pool.limit(resource), resource.label());
            metrics.resourceLongLivedLimit.bind(() -> pool.longLivedLimit(resource), resource.label());
            for (Use use : Use.values()) {
                metrics.resourceUsed.bind(() -> pool.used(resource, use), resource.label(), use.label());
            }
        }
        for (Use use : Use.values()) {
            metrics.resourceRejections.bind(() -> pool.rejections(use), use.label());
            metrics.resourceEvictions.bind(() -> pool.evictions(use), use.label());
        }
    }

    public static void bindState(Metrics metrics, StateLimit state) {
        for (Resource resource : List.of(Resource.HEAP, Resource.OFF_HEAP)) {
            metrics.stateMemory.bind(() -> state.usage(resource).bytes(), resource.label());
            metrics.stateMemoryLimit.bind(() -> state.usage(resource).limitBytes(), resource.label());
        }
    }

    public static void bindCounts(Metrics metrics, OperationCounts counts, LeaseProposer leaseProposer) {
        metrics.leasesExpired.bind(leaseProposer::expiredCount);
        metrics.ranges.bind(counts.ranges::sum);
        metrics.puts.bind(counts.puts::sum);
        metrics.deletes.bind(counts.deletes::sum);
        metrics.txns.bind(counts.txns::sum);
        metrics.totalPutSize.bind(counts.putBytes::sum);
        metrics.leasesGranted.bind(counts.leasesGranted::sum);
        metrics.leasesRevoked.bind(counts.leasesRevoked::sum);
    }

    /** Returns the local and remote ID for each member that matches. */
    private static Set<List<String>> peerLabels(MemberId self, Registries registries, Predicate<MemberId> filter) {
        return registries.members().all().stream()
                .map(member -> new MemberId(member.getID()))
                .filter(filter)
                .map(id -> List.of(self.toString(), id.toString()))
                .collect(Collectors.toSet());
    }

    /** @param configured whether this member has {@code --standby-of} */
    public static void bindStandby(Metrics metrics, Standby standby, boolean configured) {
        for (StandbyStatus.State state : StandbyStatus.State.values()) {
            if (state != StandbyStatus.State.UNRECOGNIZED && state != StandbyStatus.State.STATE_UNSPECIFIED) {
                metrics.standbyState.bind(
                        () -> standby.status().getState() == state ? 1 : 0,
                        state.name().toLowerCase(Locale.ROOT));
            }
        }
        metrics.standbySourceUp.bind(() -> {
            StandbyStatus status = standby.status();
            return StandbyRegistry.isReadOnly(status.getState())
                            && status.getError().isEmpty()
                    ? 1
                    : 0;
        });
        metrics.standbyLag.bind(() -> standby.status().getLagMs() / 1000.0);
        metrics.standbyVerifiedRevision.bind(() -> standby.status().getVerifiedRevision());
        metrics.standbyVerifiedTime.bind(() -> standby.status().getVerifiedTimeMs() / 1000.0);
        metrics.standbySnapshots.bind(standby::snapshotCount);
        metrics.standbyHeldLeases.bind(() -> standby.status().getHeldLeases());
        metrics.standbyConflict.bind(
                () -> configured && !standby.status().getConflict().isEmpty() ? 1 : 0);
    }
}
