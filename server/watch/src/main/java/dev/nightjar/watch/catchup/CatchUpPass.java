/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.catchup;

import dev.nightjar.fs.DiskReads;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.Change.RetainedChanges;
import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.watch.match.MatchCollector;
import dev.nightjar.watch.match.RangeIndex;
import dev.nightjar.watch.match.WatchedRange;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.source.EventHistory;
import dev.nightjar.watch.source.WatchHistory;
import java.util.ArrayDeque;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * One bounded read of history, shared by a group of unsynced watchers.
 *
 * @param <W> the caller's handle for a watcher; opaque to the pass
 */
public abstract sealed class CatchUpPass<W> permits HistoryScan, KeyLookup {
    /** Where a pass runs, and what it reads from disk. */
    public enum Mode {
        /** On the event loop. Reads only from memory, and may give up inside a revision. */
        INLINE,
        /** On a history reader. */
        BACKGROUND,
        /** On a history reader, which brings previous values of any size into the page cache. */
        COLD
    }

    /** A watcher's range and next revision at the time it joined the pass. */
    public static final class Entry<W> extends WatchedRange.Member<Entry<W>> {
        private final W watcher;
        final long nextRevision;

        private Entry(W watcher, KeySelector keys, long nextRevision) {
            super(keys);
            this.watcher = watcher;
            this.nextRevision = nextRevision;
        }

        public W watcher() {
            return watcher;
        }
    }

    final WatchHistory history;
    final MatchCollector<Entry<W>> collector;

    private final Queue<Entry<W>> entries = new ArrayDeque<>();
    private final RetainedChanges retained = new RetainedChanges();
    private final long hashSeed;
    private final Mode mode;
    private final int maxChanges;
    private final long maxBytes;
    private boolean needsPrevKv;
    private int changes;
    private long bytes;
    private @Nullable Throwable failure;

    CatchUpPass(WatchHistory history, WatchLimits limits, long hashSeed, Mode mode) {
        this.history = history;
        this.hashSeed = hashSeed;
        this.mode = mode;
        maxChanges = mode == Mode.INLINE
                ? limits.dispatch().changes()
                : limits.catchUp().changes();
        maxBytes = limits.catchUp().bytes();
        collector = new MatchCollector<>(limits.revision());
    }

    public final Mode mode() {
        return mode;
    }

    /** Adds a watcher before the pass runs. */
    public final void add(W watcher, KeySelector keys, long nextRevision, WatchOptions options) {
        entries.add(new Entry<>(watcher, keys, nextRevision));
        needsPrevKv |= options.prevKv();
    }

    /** Reads history into the matches of the entries' ranges. Does not throw; see {@link #failure}. */
    public final void run() {
        try {
            RangeIndex<Entry<W>> index = new RangeIndex<>(hashSeed);
            for (Entry<W> entry : entries) {
                index.add(entry);
                long min = entry.range().minRevision();
                entry.range().setMinRevision(min == 0 ? entry.nextRevision : Math.min(min, entry.nextRevision));
            }
            read(index, history.publishedRevision());
        } catch (RuntimeException | Error e) {
            failure = e;
        }
    }

    abstract void read(RangeIndex<Entry<W>> index, long publishedRevision);

    /** Returns the first revision that was not read completely for an entry. */
    public abstract long endRevision(Entry<W> entry);

    /** Returns whether the pass gave up on an entry, which needs a {@link HistoryScan} instead. */
    public boolean needsScan(Entry<W> entry) {
        return false;
    }

    /** Returns the watchers of the pass. After it has run, the caller removes each one that it has served. */
    public final Queue<Entry<W>> entries() {
        return entries;
    }

    /** Returns the number of changes read, matching or not. */
    public final int changes() {
        return changes;
    }

    public final @Nullable Throwable failure() {
        return failure;
    }

    /** Releases the files of the matched changes, after they have been delivered. */
    public final void release() {
        retained.close();
    }

    /** Returns whether the pass must end before the next revision. */
    final boolean isFull() {
        return changes >= maxChanges || bytes >= maxBytes || collector.isStepFull();
    }

    /** Counts a change. A matched one is retained, and a small previous value is prefetched to spare the event loop. */
    final void onChangeRead(Change change, boolean matched) {
        changes++;
        if (!matched) {
            return;
        }
        retained.add(change);
        bytes += change.keyValueBytes();
        if (needsPrevKv) {
            bytes += mode == Mode.INLINE
                    ? DiskReads.ifCached(() -> prefetchPrevious(change), () -> 0)
                    : prefetchPrevious(change);
        }
    }

    private int prefetchPrevious(Change change) {
        int length = history.previousLength(change);
        if (length >= 0 && (mode == Mode.COLD || length <= EventHistory.previousAllowance(change))) {
            var _ = EventHistory.readPrevious(change, history);
        }
        return Math.max(0, length);
    }
}
