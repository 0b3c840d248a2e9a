/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.watch.catchup.CatchUpPass;
import dev.nightjar.watch.catchup.CatchUpPass.Mode;
import dev.nightjar.watch.catchup.HistoryScan;
import dev.nightjar.watch.catchup.KeyLookup;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.source.WatchHistory;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The watchers that are behind the shard, ordered by the next revision they need. Like etcd's
 * {@code watcherGroup.choose}, it selects the watchers for the next catch-up pass.
 *
 * <ul>
 *   <li><em>Recent</em> watchers lag by only a few revisions. They get their own passes; otherwise a busy store would
 *       stay ahead of them forever.
 *   <li><em>Old</em> watchers share {@link HistoryScan}s. Two strategies alternate, so that neither the oldest nor the
 *       newest starve. The <em>sweep</em> moves from old to new revisions like an elevator and then restarts. The
 *       <em>nearest</em> scan serves the watchers with the least left to read.
 *   <li><em>Distant</em> watchers lag by more than one scan can read. They first try a {@link KeyLookup}; lookups
 *       alternate with scans.
 *   <li><em>Cold</em> watchers need previous values from disk. They get every other pass, which no other watchers join.
 *   <li><em>Delayed</em> watchers wait in the {@link RetryThrottle}.
 * </ul>
 *
 * <pre>
 *   old watchers at revisions 2, 2, 900, 49000, 50000; a scan reads 10000 revisions
 *   sweep     from 2       advances 2, 2 and 900 to 10002
 *   nearest   from 49000   advances 49000 and 50000 to the end
 *   sweep     from 10002   ...
 * </pre>
 */
final class UnsyncedGroup {
    private static final int MAX_INLINE_WATCHERS = 1000;

    private final RetryThrottle retries;
    private final WatchHistory history;
    private final WatchLimits limits;
    private final long hashSeed;
    private final TreeMap<Long, Watcher.Queue> byRevision = new TreeMap<>();
    private final TreeMap<Long, Watcher.Queue> cold = new TreeMap<>();
    private final Watcher.Queue distant = new Watcher.Queue();

    /** The latest revision on which an inline scan gave up. Watchers at or below it count as old. */
    private long expensiveRevision;

    private long sweepRevision;
    private boolean choseSweep;
    private boolean choseLookup;
    private boolean choseCold;

    /** The latest scan of the sweep, while it is being read. */
    private @Nullable HistoryScan<?> sweep;

    UnsyncedGroup(RetryThrottle retries, WatchHistory history, WatchLimits limits, long hashSeed) {
        this.retries = retries;
        this.history = history;
        this.limits = limits;
        this.hashSeed = hashSeed;
    }

    void add(Watcher watcher) {
        if (isDistant(watcher)) {
            distant.add(watcher);
        } else {
            byRevision
                    .computeIfAbsent(watcher.nextRevision(), _ -> new Watcher.Queue())
                    .add(watcher);
        }
    }

    /** Adds a watcher that starts in the past. */
    void addNew(Watcher watcher) {
        if (watcher.stream.sink().throttlesRetries() && retries.isRetry(watcher)) {
            addDelayed(watcher, () -> add(watcher));
        } else {
            add(watcher);
        }
    }

    void addDelayed(Watcher watcher, Runnable onDue) {
        retries.delay(watcher, onDue);
    }

    void removeDelayed(Watcher watcher) {
        retries.remove(watcher);
    }

    void addCold(Watcher watcher) {
        cold.computeIfAbsent(watcher.nextRevision(), _ -> new Watcher.Queue()).add(watcher);
    }

    boolean hasRecent() {
        return !byRevision.isEmpty() && byRevision.ceilingKey(firstRecentRevision()) != null;
    }

    boolean hasOld() {
        return !cold.isEmpty()
                || !distant.isEmpty()
                || (!byRevision.isEmpty() && byRevision.lowerKey(firstRecentRevision()) != null);
    }

    /**
     * Removes recent watchers and returns an inline scan for them, or null if there are none.
     *
     * @param eligible tests each removed watcher; it must move a watcher that it rejects elsewhere
     */
    @Nullable
    HistoryScan<Watcher> chooseRecent(Predicate<Watcher> eligible) {
        return newScan(byRevision.ceilingEntry(firstRecentRevision()), Long.MAX_VALUE, Mode.INLINE, eligible);
    }

    /** Like {@link #chooseRecent}, but for old, distant and cold watchers, whose pass runs on a history reader. */
    @Nullable
    CatchUpPass<Watcher> chooseOld(Predicate<Watcher> eligible) {
        choseCold = !choseCold && !cold.isEmpty();
        if (choseCold) {
            return newScan(cold.firstEntry(), Long.MAX_VALUE, Mode.COLD, eligible);
        }
        choseLookup = !choseLookup && !distant.isEmpty();
        CatchUpPass<Watcher> pass = choseLookup ? newLookup(eligible) : newOldScan(eligible);
        return pass == null && !distant.isEmpty() ? newLookup(eligible) : pass;
    }

    void onRecentScanned(HistoryScan<Watcher> scan) {
        if (!scan.madeProgress()) {
            expensiveRevision = scan.endRevision();
        }
    }

    void onOldScanned(HistoryScan<?> scan) {
        if (scan == sweep) {
            sweep = null;
            sweepRevision = scan.endRevision();
        }
    }

    private boolean isDistant(Watcher watcher) {
        long next = watcher.nextRevision();
        return !watcher.isDense()
                && history.publishedRevision() - next >= limits.catchUp().changes()
                && next >= history.compactedRevision()
                && watcher.range().keys().patterns().isEmpty();
    }

    private long firstRecentRevision() {
        long first = Math.max(history.recent().oldestRevision(), expensiveRevision + 1);
        return Math.max(first, history.publishedRevision() - limits.catchUp().inlineRevisions() + 1);
    }

    private @Nullable KeyLookup<Watcher> newLookup(Predicate<Watcher> eligible) {
        KeyLookup<Watcher> lookup = null;
        int polled = 0;
        while (polled < limits.catchUp().watchers() && !distant.isEmpty()) {
            Watcher watcher = distant.remove();
            polled += watcher.range().keys().size();
            if (!eligible.test(watcher)) {
                continue;
            }
            if (isDistant(watcher)) {
                lookup = lookup == null ? new KeyLookup<>(history, limits, hashSeed) : lookup;
                join(lookup, watcher);
            } else {
                // Compaction has removed its revisions from the key index; a retained history may still have them.
                add(watcher);
            }
        }
        return lookup;
    }

    private @Nullable HistoryScan<Watcher> newOldScan(Predicate<Watcher> eligible) {
        long end = firstRecentRevision();
        choseSweep = !choseSweep;
        Map.Entry<Long, Watcher.Queue> first = choseSweep ? byRevision.ceilingEntry(sweepRevision) : nearest(end);
        if (first == null || first.getKey() >= end) {
            first = byRevision.firstEntry();
        }
        HistoryScan<Watcher> scan = newScan(first, end, Mode.BACKGROUND, eligible);
        if (choseSweep) {
            sweep = scan;
        }
        return scan;
    }

    /** Returns the oldest watchers that one scan can bring up to the newest old watcher. */
    private Map.@Nullable Entry<Long, Watcher.Queue> nearest(long endRevision) {
        Long newest = byRevision.lowerKey(endRevision);
        return newest == null
                ? null
                : byRevision.ceilingEntry(newest - limits.catchUp().changes() + 1);
    }

    /**
     * Builds a scan for the watchers from {@code first} on that it can reach and that are below {@code endRevision}.
     */
    private @Nullable HistoryScan<Watcher> newScan(
            Map.@Nullable Entry<Long, Watcher.Queue> first, long endRevision, Mode mode, Predicate<Watcher> eligible) {
        boolean inline = mode == Mode.INLINE;
        TreeMap<Long, Watcher.Queue> queues = mode == Mode.COLD ? cold : byRevision;
        int maxWatchers = inline ? MAX_INLINE_WATCHERS : limits.catchUp().watchers();
        Map.Entry<Long, Watcher.Queue> entry = first;
        long end = endRevision;
        HistoryScan<Watcher> scan = null;
        int polled = 0;
        while (entry != null && entry.getKey() < end && polled < maxWatchers) {
            Watcher watcher = entry.getValue().poll();
            if (watcher == null) {
                queues.remove(entry.getKey());
                entry = queues.higherEntry(entry.getKey());
                continue;
            }
            polled += watcher.range().keys().size();
            if (eligible.test(watcher)) {
                if (scan == null) {
                    scan = new HistoryScan<>(history, limits, hashSeed, watcher.nextRevision(), Long.MAX_VALUE, mode);
                    end = Math.min(end, reachOf(watcher.nextRevision(), inline));
                }
                join(scan, watcher);
            }
        }
        if (entry != null && entry.getValue().isEmpty()) {
            queues.remove(entry.getKey());
        }
        return scan;
    }

    /** Returns the revision from which watchers no longer join a scan that starts at {@code fromRevision}. */
    private long reachOf(long fromRevision, boolean inline) {
        return fromRevision
                + (inline ? limits.dispatch().changes() : limits.catchUp().changes());
    }

    private static void join(CatchUpPass<Watcher> pass, Watcher watcher) {
        pass.add(watcher, watcher.range().keys(), watcher.nextRevision(), watcher.options);
    }
}
