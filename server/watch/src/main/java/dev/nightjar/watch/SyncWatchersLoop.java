/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.base.Throttle;
import dev.nightjar.fs.ReadLimiter;
import dev.nightjar.watch.catchup.CatchUpPass;
import dev.nightjar.watch.catchup.HistoryScan;
import dev.nightjar.watch.match.Matches;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.source.WatchHistory;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * etcd's {@code syncWatchersLoop}: brings unsynced watchers up to the cursor.
 *
 * <p>The {@link UnsyncedGroup} chooses the watchers for a {@link CatchUpPass}, the pass reads a bounded part of history
 * once for all of them, and this class writes the responses. A watcher that reaches the cursor becomes synced; the
 * others wait for another pass.
 *
 * <p>Two passes can be in progress. The one for recent watchers reads from memory on the event loop. The one for old
 * watchers runs on a history reader, and is throttled while the store is being written. If it waits for the disk,
 * another one starts.
 */
final class SyncWatchersLoop {
    /** Generous, because recent watchers must catch up faster than new writes arrive. */
    private static final long RECENT_SLICE_NANOS = 4 * ShardScheduler.TIME_SLICE_NANOS;

    private static final long OLD_SLICE_NANOS = 100_000;

    /** Writing responses also loads the kernel and the clients, so the throttle counts that time several times. */
    private static final int WRITE_WEIGHT = 6;

    private final UnsyncedGroup unsynced;
    private final WatcherStateMachine watchers;
    private final ResponseWriter writer;
    private final WatchHistory history;
    private final ShardScheduler scheduler;
    private final WatchObserver observer;
    private final int maxResponses;
    private final Predicate<Watcher> eligible;
    private final Throttle throttle;
    private final ShardScheduler.Wakeup throttleWakeup;

    private @Nullable CatchUpPass<Watcher> recentPass;

    /** The passes for old watchers that have been read. No pass starts before these are delivered. */
    private final Queue<CatchUpPass<Watcher>> oldPasses = new ArrayDeque<>();

    private final ReadLimiter reads;

    SyncWatchersLoop(
            UnsyncedGroup unsynced,
            WatcherStateMachine watchers,
            ResponseWriter writer,
            WatchHistory history,
            ShardScheduler scheduler,
            WatchLimits limits,
            WatchObserver observer) {
        this.unsynced = unsynced;
        this.watchers = watchers;
        this.writer = writer;
        this.history = history;
        this.scheduler = scheduler;
        this.observer = observer;
        maxResponses = limits.dispatch().responses();
        eligible = watchers::prepareCatchUp;
        throttle = new Throttle(1, limits.maxThrottleDelay());
        throttleWakeup = scheduler.newWakeup();
        reads = scheduler.newReadLimiter();
    }

    /** Does a bounded amount of catch-up and returns whether more can be done immediately. */
    boolean syncWatchers() {
        syncRecent();
        return syncOld() || recentPass != null || unsynced.hasRecent();
    }

    private void syncRecent() {
        if (recentPass == null) {
            HistoryScan<Watcher> scan = unsynced.chooseRecent(eligible);
            if (scan == null) {
                return;
            }
            scan.run();
            unsynced.onRecentScanned(scan);
            observer.catchUpPassCompleted(scan.changes());
            recentPass = scan;
        }
        if (deliver(recentPass, RECENT_SLICE_NANOS)) {
            recentPass = null;
        }
    }

    private boolean syncOld() {
        if (!hasOldWork()) {
            return false;
        }
        long start = scheduler.nanoTime();
        long delayNanos = throttle.remainingNanos(start);
        if (delayNanos > 0) {
            throttleWakeup.scheduleIn(delayNanos);
            return false;
        }
        if (!oldPasses.isEmpty()) {
            if (deliver(oldPasses.element(), OLD_SLICE_NANOS)) {
                oldPasses.remove();
            }
            recordWork(WRITE_WEIGHT * (scheduler.nanoTime() - start));
        } else {
            CatchUpPass<Watcher> pass = unsynced.chooseOld(eligible);
            if (pass != null) {
                scheduler.readHistory(reads, pass::run, readNanos -> onOldPassRead(pass, readNanos));
            }
        }
        return hasOldWork();
    }

    private boolean hasOldWork() {
        return !oldPasses.isEmpty() || (reads.hasCapacity() && unsynced.hasOld());
    }

    private void onOldPassRead(CatchUpPass<Watcher> pass, long readNanos) {
        observer.catchUpPassCompleted(pass.changes());
        oldPasses.add(pass);
        if (pass instanceof HistoryScan<?> scan) {
            unsynced.onOldScanned(scan);
        }
        recordWork(readNanos);
    }

    private void recordWork(long nanos) {
        throttle.record(nanos, history.publishedRevision(), scheduler.nanoTime());
    }

    /** Writes responses for up to one time slice and returns whether the pass is fully delivered. */
    private boolean deliver(CatchUpPass<Watcher> pass, long sliceNanos) {
        Queue<CatchUpPass.Entry<Watcher>> entries = pass.entries();
        long start = scheduler.nanoTime();
        for (int budget = maxResponses; budget > 0 && !entries.isEmpty(); budget--) {
            if (deliverNext(pass, entries.element())) {
                entries.remove();
            }
            if (scheduler.nanoTime() - start >= sliceNanos) {
                break;
            }
        }
        if (!entries.isEmpty()) {
            return false;
        }
        pass.release();
        return true;
    }

    /** Writes at most one response to a watcher and returns whether the pass is finished with it. */
    private boolean deliverNext(CatchUpPass<Watcher> pass, CatchUpPass.Entry<Watcher> entry) {
        Watcher watcher = entry.watcher();
        if (watcher.state() != WatcherState.UNSYNCED) {
            return true;
        }
        Throwable failure = pass.failure();
        if (failure != null) {
            writer.fail(watcher.stream, failure);
            return true;
        }
        if (pass.needsScan(entry)) {
            watcher.setDense(true);
            unsynced.add(watcher);
            return true;
        }
        long endRevision = pass.endRevision(entry);
        Matches matches = entry.range().matches();
        if (matches == null) {
            watcher.setDense(false);
            watchers.advance(watcher, endRevision);
            return true;
        }
        ResponseWriter.Result result = writer.writeNext(watcher, matches, endRevision - 1);
        if (watcher.state() == WatcherState.CLOSED) {
            return true;
        }
        switch (result) {
            case MORE -> {
                return false;
            }
            case COMPLETE -> watchers.advance(watcher, endRevision);
            case RETRY -> watchers.retry(watcher);
            case NOT_WRITABLE -> watchers.toVictim(watcher);
            case OVERSIZED -> watchers.toChunked(watcher);
            case COMPACTED -> watchers.cancelCompacted(watcher);
            case NOT_CACHED -> {
                if (pass.mode() == CatchUpPass.Mode.COLD) {
                    watchers.toChunked(watcher); // the values do not stay cached, so another pass might fail too
                } else {
                    watchers.toCold(watcher);
                }
            }
        }
        return true;
    }
}
