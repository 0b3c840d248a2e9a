/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.catchup;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeSource;
import dev.nightjar.watch.match.RangeIndex;
import dev.nightjar.watch.match.WatchedRange;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.source.WatchHistory;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * A pass that finds each range's changes through the key index. Its cost depends only on the changes it finds, so a
 * watcher that is a million revisions behind on a rarely written key catches up in one pass. It does not
 * serve patterns, each of which would read all changes under its literal prefix.
 */
public final class KeyLookup<W> extends CatchUpPass<W> {
    /** Ranges with too many keys or changes for a lookup. */
    private final Set<WatchedRange<Entry<W>>> denseRanges = new HashSet<>();

    private long publishedRevision;
    private long visitedRevision;

    public KeyLookup(WatchHistory history, WatchLimits limits, long hashSeed) {
        super(history, limits, hashSeed, Mode.BACKGROUND);
    }

    @Override
    void read(RangeIndex<Entry<W>> index, long publishedRevision) {
        this.publishedRevision = publishedRevision;
        Set<WatchedRange<Entry<W>>> ranges = new LinkedHashSet<>();
        entries().forEach(entry -> ranges.add(entry.range()));
        for (WatchedRange<Entry<W>> range : ranges) {
            if (isFull()) {
                return;
            }
            lookUp(range);
        }
    }

    /** Collects a range's changes and advances its minimum revision past them. */
    private void lookUp(WatchedRange<Entry<W>> range) {
        long from = range.minRevision();
        visitedRevision = 0;
        List<ChangeSource.Bounds> bounds = range.keys().ranges().ranges().stream()
                .map(part -> new ChangeSource.Bounds(part.key(), part.upperBound()))
                .toList();
        long end = history.store().scanKeys(bounds, from, publishedRevision, change -> visit(range, change));
        if (end == ChangeSource.TOO_MANY_CHANGES) {
            denseRanges.add(range);
        } else if (end > from) {
            range.setMinRevision(end);
        }
    }

    private boolean visit(WatchedRange<Entry<W>> range, Change change) {
        if (change.revision() != visitedRevision) {
            if (visitedRevision != 0 && isFull()) {
                return false;
            }
            visitedRevision = change.revision();
        }
        onChangeRead(change, collector.add(range, change));
        return true;
    }

    @Override
    public long endRevision(Entry<W> entry) {
        return entry.range().minRevision();
    }

    /**
     * Returns true for the watchers of a dense range that are in the older half of the revisions searched. The others
     * are looked up again, so a logarithmic number of lookups classifies any number of watchers.
     */
    @Override
    public boolean needsScan(Entry<W> entry) {
        long oldest = entry.range().minRevision();
        return denseRanges.contains(entry.range()) && entry.nextRevision - oldest <= (publishedRevision - oldest) / 2;
    }
}
