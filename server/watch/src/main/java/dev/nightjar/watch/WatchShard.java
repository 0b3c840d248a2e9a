/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.mvcc.changes.ChangeHistory;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.source.WatchHistory;
import dev.nightjar.watch.stats.WatchStats;
import java.lang.invoke.VarHandle;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * The watch streams of one event loop. Confined to that event loop unless a method states otherwise.
 *
 * <p>etcd runs notification and its two sync loops on separate goroutines under one lock. Here they are parts of one
 * task, {@link #step}. Each does a bounded amount of work, and the task is queued again while any has work left, so the
 * connections on the event loop are never starved.
 */
public final class WatchShard {
    /** How often lagging watchers are visited to find the retained history that they have passed. */
    static final long RETENTION_CHECK_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final ShardScheduler scheduler;
    private final WatchHistory history;
    private final WatchLimits limits;
    private final LongSupplier streamNumbers;
    private final long hashSeed;

    private final SyncedGroup synced;
    private final StreamRegistry streams;
    private final ResponseWriter writer;
    private final RetryThrottle retries;
    private final WatcherStateMachine watchers;
    private final EventNotifier notifier;
    private final SyncWatchersLoop syncWatchers;
    private final BacklogSender backlog;
    private final ProgressNotifier progress;
    private final StatsCollector stats;
    private final ShardScheduler.Wakeup historyRelease;
    private long nextRetentionCheckNanos;

    /** The cursor after the last complete dispatch round. */
    private long dispatchedRevision;

    /** The highest revision announced for compaction. Written by the apply thread. */
    private final AtomicLong compactionRevision = new AtomicLong(-1);

    /** The revision after the last complete dispatch round, or 0 while watchers lag. Read by the apply thread. */
    private volatile long neededRevision;

    WatchShard(
            WatchEnvironment environment,
            WatchHistory history,
            WatchLimits limits,
            WatchObserver observer,
            RetryThrottle.RecentRequests recentRequests,
            LongSupplier streamNumbers) {
        this.history = history;
        this.limits = limits;
        this.streamNumbers = streamNumbers;
        hashSeed = environment.random().nextLong();
        scheduler = new ShardScheduler(environment, this::step, this::flush);
        historyRelease = scheduler.newWakeup();
        nextRetentionCheckNanos = scheduler.nanoTime();

        synced = new SyncedGroup(hashSeed);
        retries = new RetryThrottle(scheduler, recentRequests);
        UnsyncedGroup unsynced = new UnsyncedGroup(retries, history, limits, hashSeed);
        VictimGroup victims = new VictimGroup(scheduler, history, observer);
        var progressSchedule = new ProgressSchedule(scheduler, limits.progressInterval(), environment.random());
        streams = new StreamRegistry(victims, progressSchedule, scheduler, observer);
        writer = new ResponseWriter(streams, history, limits, observer);
        watchers = new WatcherStateMachine(
                synced, unsynced, victims, writer, history, scheduler, observer, this::resumeProgress);

        notifier = new EventNotifier(synced, watchers, streams, writer, history, scheduler, limits);
        syncWatchers = new SyncWatchersLoop(unsynced, watchers, writer, history, scheduler, limits, observer);
        progress = new ProgressNotifier(synced, streams, notifier, writer, scheduler, progressSchedule, limits);
        backlog = new BacklogSender(victims, watchers, writer, progress, history, scheduler, limits, hashSeed);
        stats = new StatsCollector(synced, watchers, streams, environment.eventLoop());
    }

    /**
     * Opens a stream whose responses go to {@code sink}.
     *
     * @throws IllegalStateException if the shard is closed
     */
    public WatchStream openStream(WatchSink sink, WatcherMemory memory) {
        if (scheduler.isStopped()) {
            throw new IllegalStateException("shard is closed");
        }
        StreamState stream = new StreamState(
                streamNumbers.getAsLong(), sink, limits.stream(), memory, hashSeed, progress.newStream());
        streams.add(stream);
        return new WatchStream(stream, watchers, streams, notifier, progress, history, backlog::resume);
    }

    /** Returns whether all events up to a revision have been written to the synced watchers. */
    public boolean hasDispatched(long revision) {
        return !watchers.isActive() || (synced.cursor() >= revision && notifier.isIdle());
    }

    /**
     * Lets lagging watchers read compacted revisions from a history whose owner has pinned them, with their previous
     * values.
     */
    public void addPinnedHistory(ChangeHistory pinned) {
        history.addPinned(pinned);
    }

    /** Reverts {@link #addPinnedHistory}. Must be called before the pin is released. */
    public void removePinnedHistory(ChangeHistory pinned) {
        history.removePinned(pinned);
    }

    /** Returns what the history that is retained for lagging watchers keeps from being reclaimed. Thread-safe. */
    public Retention retention() {
        return new Retention(0, history.retainedBytes());
    }

    /** Gives up the older half of the {@link #retention}. Watchers that need it are canceled when their client reads. */
    public void evictRetainedHistory() {
        history.evictOldest();
    }

    /** Gives up all retained history. */
    public void dropRetainedHistory() {
        history.releaseBelow(Long.MAX_VALUE);
    }

    /** Cancels every watcher as if its history had been compacted. For fault injection. */
    public void cancelAllAsCompacted() {
        streams.allWatchers().forEach(watchers::cancelCompactedNow);
        flush();
    }

    /** Closes all streams without sending anything, and stops the shard. */
    public void close() {
        scheduler.stop();
        streams.closeAll();
        while (streams.reapClosed(watchers::release)) {
            // The event loop is shutting down, so there is no other work to yield to.
        }
        dropRetainedHistory();
    }

    /** Called by the apply thread after it has published revisions. */
    void onPublish() {
        // Pairs with the fence in WatcherStateMachine.activate(): either this thread sees the shard active, or the
        // shard sees the new revision.
        VarHandle.fullFence();
        if (watchers.isActive()) {
            scheduler.schedule();
        }
    }

    /** Called by the apply thread before a compaction takes effect. */
    void onCompaction(long revision) {
        compactionRevision.accumulateAndGet(revision, Math::max);
        VarHandle.fullFence();
        if (watchers.isActive()) {
            history.retain(revision);
            scheduler.schedule();
        }
    }

    /**
     * Returns the oldest revision that the shard's watchers may still read. It is only a hint for the in-memory
     * history: evicted revisions are read from the store. Thread-safe.
     */
    long neededRevision() {
        return watchers.isActive() ? neededRevision : Long.MAX_VALUE;
    }

    /** Thread-safe. */
    CompletableFuture<WatchStats.ShardStats> collectStats(long publishedRevision, int limit) {
        return stats.collect(publishedRevision, limit);
    }

    long cursor() {
        return synced.cursor();
    }

    /** Runs one step of each activity and returns whether any has more work. */
    private boolean step() {
        long compaction = compactionRevision.get();
        if (progress.isUnannounced(compaction)) {
            notifier.skipDelay();
        }
        boolean more = notifier.notifyWatchers();
        more |= retries.runDue();
        more |= backlog.sendBacklogs();
        more |= syncWatchers.syncWatchers();
        more |= progress.sendProgress(compaction);
        more |= streams.reapClosed(watchers::release);
        if (notifier.isIdle()) {
            dispatchedRevision = synced.cursor();
        }
        neededRevision = watchers.hasLagging() ? 0 : dispatchedRevision + 1;
        if (history.hasRetained()) {
            releaseRetainedHistory();
        }
        return more;
    }

    private void releaseRetainedHistory() {
        // Without watchers the cursor stands still, and nothing is needed.
        history.releaseBelow(neededRevision());
        if (watchers.hasLagging()) {
            long now = scheduler.nanoTime();
            if (now - nextRetentionCheckNanos >= 0) {
                nextRetentionCheckNanos = now + RETENTION_CHECK_NANOS;
                history.releaseBelow(Math.min(dispatchedRevision + 1, watchers.oldestNeededRevision()));
                history.releaseBetween(watchers.newestNeededRevision(), dispatchedRevision + 1);
            }
            if (history.hasRetained()) {
                historyRelease.scheduleIn(nextRetentionCheckNanos - now);
            }
        }
    }

    // Callbacks from parts that are constructed earlier to parts that are constructed later.

    private void resumeProgress(StreamState stream) {
        progress.resume(stream);
    }

    private void flush() {
        writer.flushAll();
    }
}
