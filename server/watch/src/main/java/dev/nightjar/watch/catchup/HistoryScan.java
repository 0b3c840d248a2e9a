/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.catchup;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeHistory;
import dev.nightjar.watch.match.RangeIndex;
import dev.nightjar.watch.match.WatchedRange;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.source.EventHistory;
import dev.nightjar.watch.source.WatchHistory;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A pass that reads all changes from one revision on and matches them against the ranges of all its watchers. */
public final class HistoryScan<W> extends CatchUpPass<W> {
    private final long fromRevision;
    private final long toRevision;
    private final boolean inline;
    private final Consumer<WatchedRange<Entry<W>>> onMatch = this::collect;
    private long visitedRevision;
    private long endRevision;
    private @Nullable Change current;
    private boolean matched;

    /**
     * @param fromRevision the lowest next revision of the watchers that will be added
     * @param toRevision the last revision to read, if it is published
     */
    public HistoryScan(
            WatchHistory history, WatchLimits limits, long hashSeed, long fromRevision, long toRevision, Mode mode) {
        super(history, limits, hashSeed, mode);
        this.fromRevision = fromRevision;
        this.toRevision = toRevision;
        this.inline = mode == Mode.INLINE;
        endRevision = fromRevision;
    }

    @Override
    void read(RangeIndex<Entry<W>> index, long publishedRevision) {
        ChangeHistory.Visitor visitor = change -> visit(index, change);
        long lastRevision = Math.min(toRevision, publishedRevision);
        endRevision = history.recent().read(fromRevision, lastRevision, visitor);
        if (endRevision == EventHistory.EVICTED) {
            endRevision = inline ? fromRevision : readFromDisk(lastRevision, visitor);
        }
        if (visitedRevision >= endRevision) {
            collector.truncate(endRevision);
        }
    }

    /** Makes no progress if compaction interferes. The affected watchers are canceled before the next pass. */
    private long readFromDisk(long lastRevision, ChangeHistory.Visitor visitor) {
        ChangeHistory source = history.sourceOf(fromRevision);
        if (source == null) {
            return fromRevision;
        }
        long end = source.scan(fromRevision, Math.min(lastRevision, source.publishedRevision()), visitor);
        if (source.compactedRevision() > fromRevision) {
            // A concurrent compaction may have removed changes during the scan.
            return fromRevision;
        }
        if (end <= fromRevision) {
            throw new IllegalStateException("history of revision " + fromRevision + " is missing");
        }
        return end;
    }

    private boolean visit(RangeIndex<Entry<W>> index, Change change) {
        if (change.revision() != visitedRevision) {
            if (isFull()) {
                return false;
            }
            visitedRevision = change.revision();
        } else if (inline && collector.isStepFull()) {
            return false;
        }
        current = change;
        matched = false;
        index.match(change.key(), onMatch);
        collector.chargePatterns(index);
        onChangeRead(change, matched);
        return true;
    }

    private void collect(WatchedRange<Entry<W>> range) {
        matched |= collector.add(range, Objects.requireNonNull(current));
    }

    /** Returns whether at least one revision was read completely. */
    public boolean madeProgress() {
        return endRevision != fromRevision;
    }

    /** Returns the first revision that was not read completely. */
    public long endRevision() {
        return endRevision;
    }

    @Override
    public long endRevision(Entry<W> entry) {
        return endRevision;
    }
}
