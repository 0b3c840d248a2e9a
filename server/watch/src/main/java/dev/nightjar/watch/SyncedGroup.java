/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.watch.match.MatchCollector;
import dev.nightjar.watch.match.RangeIndex;
import dev.nightjar.watch.match.WatchedRange;
import org.jspecify.annotations.Nullable;

/**
 * The watchers that are up to date with the shard, indexed by key range.
 *
 * <p>A watcher may join only if it needs nothing that has already been matched; see {@link #canJoin}. That rule
 * replaces etcd's lock in making the hand-over from catch-up free of gaps. Duplicates are excluded because every write
 * starts at the watcher's own next revision.
 */
final class SyncedGroup {
    private final RangeIndex<Watcher> index;
    private long cursor;
    private long matchedRevision;
    private @Nullable Watcher iterator;

    SyncedGroup(long hashSeed) {
        index = new RangeIndex<>(hashSeed);
    }

    /** Returns the revision up to which all events have been written, or queued in the current dispatch round. */
    long cursor() {
        return cursor;
    }

    void setCursor(long revision) {
        cursor = revision;
    }

    /**
     * Returns the highest revision that has been matched against the index, at least in part. It exceeds the cursor
     * until the current dispatch round has queued its watchers.
     */
    long matchedRevision() {
        return matchedRevision;
    }

    void setMatchedRevision(long revision) {
        matchedRevision = revision;
    }

    /** Returns whether a watcher needs only revisions that have not been matched yet, and so would miss nothing. */
    boolean canJoin(Watcher watcher) {
        return watcher.nextRevision() > Math.max(cursor, matchedRevision);
    }

    void add(Watcher watcher) {
        index.add(watcher);
    }

    void remove(Watcher watcher) {
        if (watcher == iterator) {
            iterator = watcher.next();
        }
        index.remove(watcher);
    }

    boolean isEmpty() {
        return index.size() == 0;
    }

    /** Adds a change to the matches of the ranges that contain its key. */
    void match(Change change, MatchCollector<Watcher> collector) {
        collector.match(index, change);
    }

    /** Starts an iteration over the watchers of a range. It may span tasks and tolerates removals. */
    void iterate(WatchedRange<Watcher> range) {
        iterator = range.first();
    }

    /** Returns the next watcher of the iteration, or null at its end. */
    @Nullable
    Watcher next() {
        Watcher watcher = iterator;
        if (watcher != null) {
            iterator = watcher.next();
        }
        return watcher;
    }
}
