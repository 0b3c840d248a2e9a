/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import java.util.Arrays;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds the watched ranges that contain a key; the counterpart of the key map and interval tree in etcd's
 * {@code watcherGroup}. Each {@code KeyRange.Kind} has its own data structure, and so do patterns.
 */
public final class RangeIndex<M extends WatchedRange.Member<M>> {
    private final KeyTable<M> keys;
    private final PrefixTree<WatchedRange<M>> prefixes = new PrefixTree<>();
    private final PatternTree<M> patterns = new PatternTree<>();
    private final IntervalTree<M> intervals;
    private final TreeMap<byte[], WatchedRange<M>> openEnded = new TreeMap<>(Arrays::compareUnsigned);
    private final long seed;
    /** Null while no member has several ranges. */
    private @Nullable RangeSetIndex<M> sets;

    private int size;
    private long patternSteps;

    /**
     * @param seed a random number unknown to clients, so that they cannot provoke hash collisions or an unbalanced tree
     */
    public RangeIndex(long seed) {
        this.seed = seed;
        keys = new KeyTable<>(seed);
        intervals = new IntervalTree<>(seed);
    }

    /** Returns the number of members. */
    public int size() {
        return size;
    }

    /** Adds a member that is in no list. */
    public void add(M member) {
        WatchedRange<M> shared = insertRange(member.range);
        member.range = shared;
        shared.first = WatchedRange.Member.push(shared.first, member);
        size++;
    }

    /** Removes a member, and its range with the last member. */
    public void remove(M member) {
        WatchedRange<M> range = member.range;
        range.first = WatchedRange.Member.unlink(range.first, member);
        size--;
        if (range.first == null) {
            removeRange(range);
        }
    }

    /** Visits every range and set of ranges that contains the key, once each and in no particular order. */
    public void match(byte[] key, Consumer<WatchedRange<M>> visitor) {
        matchSingleRanges(key, visitor);
        if (sets != null) {
            sets.match(key, visitor);
        }
    }

    /** Like {@link #match}, but instead of the sets it visits their matching range, once for all sets that have it. */
    void match(
            byte[] key,
            Consumer<WatchedRange<M>> visitor,
            Consumer<WatchedRange<WatchedRangeSet.Part<M>>> partVisitor) {
        matchSingleRanges(key, visitor);
        if (sets != null) {
            sets.matchParts(key, partVisitor);
        }
    }

    private void matchSingleRanges(byte[] key, Consumer<WatchedRange<M>> visitor) {
        prefixes.match(key, 0, visitor);
        patternSteps += patterns.match(key, visitor);
        WatchedRange<M> single = keys.get(key);
        if (single != null) {
            visitor.accept(single);
        }
        intervals.match(key, visitor);
        if (!openEnded.isEmpty()) {
            openEnded.headMap(key, true).values().forEach(visitor);
        }
    }

    /** Returns the work that patterns have taken since the last call, whether or not they matched. */
    long takePatternSteps() {
        long steps = patternSteps + (sets == null ? 0 : sets.takePatternSteps());
        patternSteps = 0;
        return steps;
    }

    boolean hasNoRanges() {
        return keys.isEmpty()
                && prefixes.isEmpty()
                && patterns.isEmpty()
                && intervals.isEmpty()
                && openEnded.isEmpty()
                && sets == null;
    }

    /** Adds a range unless an equal one exists, and returns the one that is in the index. */
    private WatchedRange<M> insertRange(WatchedRange<M> range) {
        if (range instanceof WatchedRangeSet<M> set) {
            if (sets == null) {
                sets = new RangeSetIndex<>(seed);
            }
            return sets.insert(set);
        }
        if (range instanceof WatchedPattern<M> pattern) {
            return patterns.insert(pattern);
        }
        return switch (range.kind()) {
            case SINGLE -> keys.insert(range);
            case PREFIX -> prefixes.insert(range);
            case INTERVAL -> intervals.insert(range);
            case OPEN -> openEnded.computeIfAbsent(range.key(), _ -> range);
        };
    }

    private void removeRange(WatchedRange<M> range) {
        if (range instanceof WatchedRangeSet<M> set) {
            Objects.requireNonNull(sets).remove(set);
            if (sets.isEmpty()) {
                sets = null;
            }
            return;
        }
        if (range instanceof WatchedPattern<M> pattern) {
            patterns.remove(pattern);
            return;
        }
        switch (range.kind()) {
            case SINGLE -> keys.remove(range);
            case PREFIX -> prefixes.remove(range);
            case INTERVAL -> intervals.remove(range);
            case OPEN -> openEnded.remove(range.key());
        }
    }
}
