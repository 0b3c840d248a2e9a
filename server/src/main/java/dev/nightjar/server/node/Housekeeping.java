/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.storage.CorruptStoreException;
import dev.nightjar.server.node.datadir.Corruption;
import dev.nightjar.server.node.maintenance.AutoCompaction;
import dev.nightjar.server.node.maintenance.FreshSnapshot;
import dev.nightjar.server.node.maintenance.FullDisk;
import dev.nightjar.server.node.maintenance.HeapQuota;
import dev.nightjar.server.node.maintenance.SnapshotRenewal;
import dev.nightjar.server.node.maintenance.SnapshotTrigger;
import dev.nightjar.server.node.membership.RegistryFollower;
import dev.nightjar.server.node.proposal.ProposalQueues;
import dev.nightjar.server.node.proposal.ProposalRouter;
import io.netty.channel.EventLoop;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What a member does by itself, again and again or when something happens, beside what clients ask for. */
final class Housekeeping {
    private static final Logger LOG = LoggerFactory.getLogger(Housekeeping.class);

    private static final long EXPIRY_CHECK_MILLIS = 500;

    /** Short beside an election, after which entries have to go to another leader. */
    private static final long ROUTER_CHECK_MILLIS = 100;

    /** Shorter than a client notices of a lease, which lasts whole seconds. */
    private static final long LEASE_CHECK_MILLIS = 100;

    /** Few members come and go, and whoever starts one waits for longer. */
    private static final long MEMBERS_CHECK_MILLIS = 100;

    /** Lets the request that found corruption receive its error before the member stops. */
    private static final long CORRUPTION_STOP_DELAY_MILLIS = 250;

    /** Short, because writes go on until the alarm is applied. */
    private static final long HEAP_CHECK_MILLIS = 100;

    private final NodeParts parts;

    Housekeeping(NodeParts parts) {
        this.parts = parts;
    }

    /** Begins all of it; may fail. */
    void begin(List<EventLoop> loops) {
        MvccStore store = parts.files.store();
        long snapshotIndex = parts.consensus.status().snapshotIndex();
        parts.events.takeSnapshots(new SnapshotTrigger(
                parts.settings.snapshotCount(),
                snapshotIndex,
                new Followers(parts.consensus, parts.registries.members(), parts.network)::needLog,
                parts.consensus::snapshot));
        closeWhen(parts.events.stopped(), parts.batcher, parts.router);
        var _ = store.corruption().thenAccept(this::stopSoon);
        parts.maintenance.start();
        FreshSnapshot snapshot = parts.freshSnapshot();
        new FullDisk(
                        parts.files.reserve(),
                        parts.maintenance::isMerging,
                        store::sizeBytes,
                        snapshot::take,
                        parts.consensus::snapshot)
                .start(parts.threads.maintenance());
        new SnapshotRenewal(parts.maintenance::isMerging, store::sizeBytes, snapshot::take)
                .start(parts.threads.maintenance());

        watchDisk();
        watchHeap();
        long timeoutNanos = parts.settings.requestTimeout().toNanos();
        parts.threads.every(EXPIRY_CHECK_MILLIS, () -> {
            parts.router.expire();
            parts.batcher.expire(timeoutNanos);
        });
        parts.threads.every(ROUTER_CHECK_MILLIS, parts.router::tick);
        parts.threads.every(LEASE_CHECK_MILLIS, parts.leaseKeeper::tick);
        parts.membership.serve();
        parts.threads.every(MEMBERS_CHECK_MILLIS, parts.membership::tick);
        RegistryFollower follower = new RegistryFollower(
                parts.files.identity(),
                parts.registries.members(),
                parts.threads.ticker(),
                () -> parts.consensus.membership().needs(parts.files.identity().memberId()),
                parts.network::isExpelled,
                parts.events.stopped()::complete);
        parts.threads.every(MEMBERS_CHECK_MILLIS, follower::look);
        loops.forEach(parts.watchLoops::open);
        new AutoCompaction(
                        parts.settings.compaction(),
                        parts.threads.ticker(),
                        System::nanoTime,
                        store::publishedRevision,
                        () -> parts.events.leadership().leading(),
                        parts.batcher::submit)
                .start();
    }

    /** Stops only this member: the CORRUPT alarm would block writes on the healthy members too. */
    private void stopSoon(CorruptStoreException finding) {
        LOG.atError()
                .addKeyValue("path", finding.file())
                .addKeyValue("offset", finding.offset())
                .addKeyValue("error", finding.what())
                .addKeyValue("remedy", Corruption.REMEDY)
                .log("found corrupt data; stopping this member");
        var _ = parts.threads
                .ticker()
                .schedule(() -> parts.events.failed(finding), CORRUPTION_STOP_DELAY_MILLIS, TimeUnit.MILLISECONDS);
    }

    private void watchDisk() {
        long millis = parts.watchdog.interval().toMillis();
        parts.threads.watchEvery(millis, parts.watchdog::tick);
        parts.threads.every(millis, () -> {
            if (parts.registries.members().all().size() > 1) {
                parts.quota.checkAdditions(parts.counts.puts() + parts.counts.leasesGranted(), parts.threads.ticker());
            }
        });
    }

    private void watchHeap() {
        HeapQuota quota = new HeapQuota(
                () -> parts.files.store().heapBytes()
                        + parts.registries.lessor().heapBytes(),
                Runtime.getRuntime().maxMemory(),
                // After a failure the next growth tries again.
                () -> parts.spaceAlarm.ensureRaised(
                        "leases and long keys take half of the heap", parts.threads.ticker(), _ -> {}));
        parts.threads.every(HEAP_CHECK_MILLIS, quota);
    }

    /** A member that cannot go on takes no more writes, also while nobody has closed it yet. */
    @SuppressWarnings("FutureReturnValueIgnored") // the callback is the whole reaction
    private static void closeWhen(
            CompletableFuture<Throwable> stopped, ProposalQueues proposals, ProposalRouter entries) {
        stopped.thenRun(() -> {
            proposals.close();
            entries.close();
        });
    }
}
