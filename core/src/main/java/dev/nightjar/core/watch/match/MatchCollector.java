/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch.match;

import dev.nightjar.core.mvcc.Change;
import dev.nightjar.core.watch.model.WatchLimits;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Collects the changes of one dispatch round or catch-up pass into the {@link Matches} of their ranges.
 *
 * <p>One revision can delete millions of keys, so the memory held for it is bounded in two ways. A range whose changes
 * exceed one response is cut off at that revision and marked for a chunked response. When all ranges together hold too
 * much, further ranges are cut off and must read the revision again. The first range is exempt from the second rule, so
 * that every pass makes progress:
 *
 * <pre>
 *   revision 7 deletes a1, a2, a3, b1, b2, c1; limits: 2 changes per response, 2 in total
 *   range "a"   cut off at a3: chunked response
 *   range "b"   holds b1 and b2, and is now the first range
 *   range "c"   cut off at c1: reads revision 7 again
 * </pre>
 */
public final class MatchCollector<M extends WatchedRange.Member<M>> {
    /** A change can match any number of overlapping ranges, so a step is also bounded in (range, change) pairs. */
    private static final int PAIRS_PER_CHANGE = 4;

    private final WatchLimits.Revision limits;
    private final List<WatchedRange<M>> ranges = new ArrayList<>();
    private long revision;
    private long heldBytes;
    private int stepPairs;
    private @Nullable Matches first;

    public MatchCollector(WatchLimits.Revision limits) {
        this.limits = limits;
    }

    /** Adds a change to a range's matches and returns whether it was retained. */
    public boolean add(WatchedRange<M> range, Change change) {
        if (change.revision() < range.minRevision()) {
            // A range that does not need the revision must not take the exemption from one that does.
            return false;
        }
        if (change.revision() != revision) {
            revision = change.revision();
            heldBytes = 0;
            first = null;
        }
        Matches matches = range.matches;
        if (matches == null) {
            matches = new Matches();
            range.matches = matches;
            ranges.add(range);
        }
        stepPairs++;
        if (matches.cutoffRevision() != 0) {
            return false;
        }
        matches.add(change);
        heldBytes += change.chargedBytes();
        if (first == null) {
            first = matches;
        }
        boolean oversized = matches.revisionBytes() > limits.responseBytes();
        if (oversized || (heldBytes > limits.heldBytes() && matches != first)) {
            heldBytes -= matches.cutOff(oversized);
            first = first == matches ? null : first;
            return false;
        }
        return true;
    }

    /** Discards the changes at or above a revision that was not read completely. */
    public void truncate(long endRevision) {
        for (WatchedRange<M> range : ranges) {
            if (range.matches != null) {
                range.matches.truncate(endRevision);
            }
        }
    }

    /** Returns whether the current step has used up its work budget. */
    public boolean isStepFull() {
        return stepPairs >= PAIRS_PER_CHANGE * limits.stepChanges();
    }

    public void startStep() {
        stepPairs = 0;
    }

    /** Returns the ranges that have matches. */
    public List<WatchedRange<M>> ranges() {
        return ranges;
    }

    public void clear() {
        ranges.forEach(range -> range.matches = null);
        ranges.clear();
        revision = 0;
        first = null;
        stepPairs = 0;
    }
}
