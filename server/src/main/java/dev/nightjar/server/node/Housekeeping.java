/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.api.etcdserverpb.CompactionRequest;
import dev.nightjar.consensus.MembershipKeeper;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.mvcc.MvccStore;
import io.netty.channel.EventLoop;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** What a member does by itself, again and again or when something happens, beside what clients ask for. */
final class Housekeeping {
    private static final long EXPIRY_CHECK_MILLIS = 500;
    private static final long FREE_SPACE_CHECK_MILLIS = 1000;

    /** Short beside an election, after which entries have to go to another leader. */
    private static final long ROUTER_CHECK_MILLIS = 100;

    /** Shorter than a client notices of a lease, which lasts whole seconds. */
    private static final long LEASE_CHECK_MILLIS = 100;

    /** Few members come and go, and whoever starts one waits for longer. */
    private static final long MEMBERS_CHECK_MILLIS = 100;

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
                new Followers(parts.consensus, parts.network)::needLog,
                parts.consensus::snapshot));
        closeWhen(parts.events.stopped(), parts.batcher, parts.router);
        parts.maintenance.start();
        FreshSnapshot snapshot = parts.freshSnapshot();
        new FullDisk(
                        parts.files.reserve(),
                        parts.maintenance::isPacking,
                        store::sizeBytes,
                        snapshot::take,
                        parts.consensus::snapshot)
                .start(parts.threads.maintenance());
        new SnapshotRenewal(parts.maintenance::isPacking, store::sizeBytes, snapshot::take)
                .start(parts.threads.maintenance());
        if (Collector.isConcurrent()) {
            new RoomOfRemovedFiles(store::removedBytes, Collector::collect).start(parts.threads.maintenance());
            new SpareHeap(SpareHeap.Heap.ofThisProcess(), Collector::collect).start(parts.threads.maintenance());
        }
        long timeoutNanos = parts.settings.requestTimeout().toNanos();
        parts.threads.every(EXPIRY_CHECK_MILLIS, () -> {
            parts.router.expire();
            parts.batcher.expire(timeoutNanos);
        });
        parts.threads.readEvery(FREE_SPACE_CHECK_MILLIS, parts.files.reserve()::sampleFreeSpace);
        parts.threads.every(ROUTER_CHECK_MILLIS, parts.router::tick);
        parts.threads.every(LEASE_CHECK_MILLIS, parts.leaseKeeper::tick);
        MembershipKeeper keeper = new MembershipKeeper(
                parts.consensus,
                new ListedMembers(parts.registries.members(), parts.network::connectedSinceNanos),
                parts.threads.ticker());
        RegistryFollower follower = new RegistryFollower(
                parts.files.identity(),
                parts.registries.members(),
                keeper,
                parts.threads.ticker(),
                () -> parts.consensus.membership().needs(parts.files.identity().memberId()),
                parts.network::isExpelled,
                parts.events.stopped()::complete);
        parts.threads.every(MEMBERS_CHECK_MILLIS, follower::look);
        loops.forEach(parts.watchLoops::open);
        AutoCompaction automatic = AutoCompaction.of(
                parts.settings.compaction().automatic(),
                new AutoCompaction.Surroundings(
                        parts.threads.ticker(),
                        System::nanoTime,
                        store::publishedRevision,
                        () -> parts.events.leadership().leading(),
                        this::compact));
        if (automatic != null) {
            automatic.start();
        }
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

    /** Puts a compaction of this member's own through the log; calls back on the ticker. */
    private void compact(long revision, Consumer<@Nullable ApiError> done) {
        byte[] request =
                CompactionRequest.newBuilder().setRevision(revision).build().toByteArray();
        parts.batcher.submit(PendingWrite.of(
                CommandType.COMPACTION,
                request,
                parts.threads.ticker(),
                result -> done.accept(result instanceof Result.Failed failed ? failed.error() : null)));
    }
}
