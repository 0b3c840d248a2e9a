/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeSource;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.source.EventHistory;
import dev.nightjar.watch.source.WatchHistory;
import dev.nightjar.watch.stats.WatchStats;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Connects the apply thread to the watch shards. For each batch of writes, the apply thread calls:
 *
 * <pre>
 *   append(changes)    adds the changes to the history that all shards share
 *   ...                the store publishes the new revision
 *   wake()             schedules each shard that has watchers
 * </pre>
 *
 * <p>Unlike in etcd, the apply thread never touches a watcher, so its cost does not depend on their number or speed.
 */
public final class WatchableStore {
    private final ChangeSource store;
    private final WatchLimits limits;
    private final WatchObserver observer;
    private final EventHistory recent;
    private final List<WatchShard> shards = new CopyOnWriteArrayList<>();
    private final RetryThrottle.RecentRequests recentRequests = new RetryThrottle.RecentRequests();
    private final AtomicLong streamNumbers = new AtomicLong();

    private volatile long maxHistoryBytes = Long.MAX_VALUE;

    public WatchableStore(ChangeSource store, WatchLimits limits, WatchObserver observer) {
        this(store, limits, observer, new EventHistory(limits.historyBytes(), store.publishedRevision()));
    }

    WatchableStore(ChangeSource store, WatchLimits limits, WatchObserver observer, EventHistory recent) {
        this.store = store;
        this.limits = limits;
        this.observer = observer;
        this.recent = recent;
    }

    /** Creates the shard of one event loop. Thread-safe. */
    public WatchShard openShard(WatchEnvironment environment) {
        WatchShard shard = new WatchShard(
                environment,
                new WatchHistory(store, recent),
                limits,
                observer,
                recentRequests,
                streamNumbers::incrementAndGet);
        shards.add(shard);
        return shard;
    }

    /**
     * Appends consecutive whole revisions before they are published, and trims those that all shards have passed. Apply
     * thread only.
     */
    public void append(List<Change> changes) {
        recent.trim(recent.bytes() > maxHistoryBytes ? Long.MAX_VALUE : neededRevision());
        recent.append(changes);
    }

    /**
     * Returns how many bytes of a batch's changes are worth passing to {@link #append}. Without watchers, the next batch
     * trims the rest. A watcher that needs omitted changes reads them from the store. Apply thread only.
     */
    public long wantedBytes() {
        return neededRevision() == Long.MAX_VALUE ? EventHistory.TRIMMED_BYTES : Long.MAX_VALUE;
    }

    private long neededRevision() {
        long revision = Long.MAX_VALUE;
        for (WatchShard shard : shards) {
            revision = Math.min(revision, shard.neededRevision());
        }
        return revision;
    }

    /** Returns the size of the recent changes, and drops them with the next write if it exceeds a limit. Thread-safe. */
    public long limitHistory(long maxBytes) {
        maxHistoryBytes = maxBytes;
        return recent.bytes();
    }

    /** Signals that new revisions are published. Queues at most one task per shard. Apply thread only. */
    public void wake() {
        shards.forEach(WatchShard::onPublish);
    }

    /**
     * Announces a compaction that is about to take effect. The shards retain the history that their watchers still
     * need, and send progress notifications so that idle clients can resume elsewhere. Apply thread only.
     *
     * @throws IllegalStateException if the store is already compacted to that revision
     */
    public void beforeCompaction(long revision) {
        if (store.compactedRevision() >= revision) {
            throw new IllegalStateException("compaction " + revision + " has already taken effect");
        }
        shards.forEach(shard -> shard.onCompaction(revision));
    }

    /**
     * Collects stats from all shards, in short tasks between their other work. Thread-safe.
     *
     * @param limit how many of the most lagging watchers to list; 0 for counts only
     * @return completes on an event loop, or never if one of them has stopped
     */
    public CompletableFuture<WatchStats> collectStats(int limit) {
        long published = store.publishedRevision();
        List<CompletableFuture<WatchStats.ShardStats>> results = shards.stream()
                .map(shard -> shard.collectStats(published, limit))
                .toList();
        return CompletableFuture.allOf(results.toArray(CompletableFuture[]::new))
                .thenApply(_ -> new WatchStats(
                        published, results.stream().map(CompletableFuture::join).toList()));
    }
}
