/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.apply.OperationCounts;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.server.config.FeatureGates;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.Watchdog.StorageFault;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Binds the metrics that are read from the node and its store at scrape time. */
public final class NodeMetrics {
    private NodeMetrics() {}

    public static void bind(Metrics metrics, Node node, FeatureGates features) {
        metrics.hasLeader.bind(() -> node.hasLeader() ? 1 : 0);
        metrics.isLeader.bind(() -> node.status().isLeader() ? 1 : 0);
        metrics.isLearner.bind(() -> node.isLearner() ? 1 : 0);
        metrics.isReadReplica.bind(() -> node.isReadReplica() ? 1 : 0);
        metrics.stalled.bind(() -> {
            StorageFault fault = node.storageFault();
            return fault != null && fault.stalled() ? 1 : 0;
        });
        metrics.diskFull.bind(() -> node.isDiskFull() ? 1 : 0);
        metrics.clockSkew.bind(node.clock()::skewSeconds);
        metrics.leaderChangesSeen.bind(node::leaderChanges);
        metrics.proposalsCommitted.bind(() -> node.status().committedIndex());
        metrics.proposalsApplied.bind(() -> node.status().appliedIndex());
        metrics.proposalsPending.bind(node::pendingWrites);
        metrics.slowReadIndexes.bind(node::readBarrierTimeouts);
        metrics.readIndexesFailed.bind(node::readBarrierRetries);
        metrics.quotaBackendBytes.bind(node::quotaBytes);
        metrics.leasesExpired.bind(node::expiredLeases);
        metrics.leases.bind(() -> node.lessor().all().size());
        metrics.authRevision.bind(() -> node.registries().auth().view().revision());
        metrics.serverId.labelValues(node.identity().memberId().toString()).set(1);
        metrics.clusterVersion.bind(() -> {
            String version = node.registries().version().current();
            return version.isEmpty() ? Set.of() : Set.of(List.of(version));
        });
        metrics.knownPeers.bind(() -> peerLabels(node, _ -> true));
        metrics.activePeers.bind(() -> peerLabels(node, member -> node.connectedSinceNanos(member) != 0));
        metrics.alarms.bind(() -> node.alarms().all().stream()
                .map(alarm -> List.of(
                        new MemberId(alarm.getMemberID()).toString(),
                        alarm.getAlarm().name()))
                .collect(Collectors.toSet()));
        FeatureGates.stages()
                .forEach((name, stage) ->
                        metrics.features.labelValues(name, stage).set(features.isEnabled(name) ? 1 : 0));
        bindStore(metrics, node.store());
        bindCounts(metrics, node.counts());
        bindPool(metrics, node.pool());
        new WatchLagMetrics(() -> node.watchStats(0), WatchLagMetrics.COLLECT_TIMEOUT).bind(metrics);
    }

    private static void bindStore(Metrics metrics, MvccStore store) {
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

    private static void bindPool(Metrics metrics, ResourcePool pool) {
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

    private static void bindCounts(Metrics metrics, OperationCounts counts) {
        metrics.ranges.bind(counts.ranges::sum);
        metrics.puts.bind(counts.puts::sum);
        metrics.deletes.bind(counts.deletes::sum);
        metrics.txns.bind(counts.txns::sum);
        metrics.totalPutSize.bind(counts.putBytes::sum);
        metrics.leasesGranted.bind(counts.leasesGranted::sum);
        metrics.leasesRevoked.bind(counts.leasesRevoked::sum);
    }

    /** Returns the local and remote ID for each member that matches. */
    private static Set<List<String>> peerLabels(Node node, Predicate<MemberId> filter) {
        String localId = node.identity().memberId().toString();
        return node.members().all().stream()
                .map(member -> new MemberId(member.getID()))
                .filter(filter)
                .map(id -> List.of(localId, id.toString()))
                .collect(Collectors.toSet());
    }
}
