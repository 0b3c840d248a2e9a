/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.watch.match.WatchedRangeSet.Part;
import dev.nightjar.watch.model.WatchLimits;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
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
 *
 * <p>A set of ranges is collected in one of two ways. A catch-up pass {@linkplain #add adds} changes to the set as a
 * whole, so that the exemption covers all of its ranges. A dispatch round can face any number of different sets with a
 * range in common, so it {@linkplain #match collects} once per range and then {@linkplain #combineParts combines} the
 * results.
 */
public final class MatchCollector<M extends WatchedRange.Member<M>> {
    /** A change can match any number of overlapping ranges, so a step is also bounded in (range, change) pairs. */
    private static final int PAIRS_PER_CHANGE = 4;

    /** This many steps through a {@link PatternTree} count as one pair. */
    private static final int PATTERN_STEPS_PER_PAIR = 64;

    private final WatchLimits.Revision limits;
    private final List<WatchedRange<M>> ranges = new ArrayList<>();
    private final List<WatchedRange<Part<M>>> parts = new ArrayList<>();
    private final Consumer<WatchedRange<M>> onRange = this::addToRange;
    private final Consumer<WatchedRange<Part<M>>> onPart = this::addToPart;
    private @Nullable Change current;
    private long revision;
    private long heldBytes;
    private long stepPairs;
    private @Nullable Matches first;

    public MatchCollector(WatchLimits.Revision limits) {
        this.limits = limits;
    }

    /** Adds a change to a range's matches and returns whether it was retained. */
    public boolean add(WatchedRange<M> range, Change change) {
        return add(range, change, ranges);
    }

    private <T extends WatchedRange.Member<T>> boolean add(
            WatchedRange<T> range, Change change, List<WatchedRange<T>> matched) {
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
            matched.add(range);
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

    /**
     * Adds a change to every range of an index that contains its key. Sets have no matches until {@link #combineParts}.
     */
    public void match(RangeIndex<M> index, Change change) {
        current = change;
        index.match(change.key(), onRange, onPart);
        current = null;
        chargePatterns(index);
    }

    /** Counts the work that the patterns of an index have just taken against the current step. */
    public void chargePatterns(RangeIndex<M> index) {
        stepPairs += index.takePatternSteps() / PATTERN_STEPS_PER_PAIR;
    }

    private void addToRange(WatchedRange<M> range) {
        add(range, Objects.requireNonNull(current), ranges);
    }

    private void addToPart(WatchedRange<Part<M>> part) {
        add(part, Objects.requireNonNull(current), parts);
    }

    /** Discards the changes at or above a revision that was not read completely. */
    public void truncate(long endRevision) {
        ranges.forEach(range -> Objects.requireNonNull(range.matches).truncate(endRevision));
        parts.forEach(part -> Objects.requireNonNull(part.matches).truncate(endRevision));
    }

    /**
     * Gives each set the matches of its ranges, after the last {@link #match}. Sets in which the same ranges have
     * changed share one {@link Matches}, whatever their other ranges are. Once the merged matches have reached the
     * memory limit, further sets that need a merge are cut off and read the changes again.
     */
    public void combineParts() {
        long mergedBytes = 0;
        for (WatchedRange<Part<M>> range : parts) {
            Matches added = Objects.requireNonNull(range.matches);
            if (added.isEmpty()) {
                continue;
            }
            Map<Matches, Matches> merges = new HashMap<>();
            for (Part<M> part = range.first(); part != null; part = part.next()) {
                Matches before = part.set.matches;
                if (before == null) {
                    part.set.matches = added;
                    ranges.add(part.set);
                    continue;
                }
                Matches merged = merges.get(before);
                if (merged == null) {
                    merged = mergedBytes < limits.heldBytes() ? before.merge(added) : before.cutOffWith(added);
                    mergedBytes += merged.chargedBytes();
                    merges.put(before, merged);
                }
                part.set.matches = merged;
            }
        }
    }

    /** Returns whether the current step has used up its work budget. */
    public boolean isStepFull() {
        return stepPairs >= (long) PAIRS_PER_CHANGE * limits.stepChanges();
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
        parts.forEach(part -> part.matches = null);
        parts.clear();
        revision = 0;
        first = null;
        stepPairs = 0;
    }
}
