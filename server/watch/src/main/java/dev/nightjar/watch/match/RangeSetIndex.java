/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.watch.match.WatchedRangeSet.Part;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Finds the {@link WatchedRangeSet}s that contain a key. Their ranges and patterns are indexed separately, so a key that is between
 * the ranges of a set costs that set nothing.
 *
 * <pre>
 *   parts         sets
 *   global/  ──┬─ {global/, node/1/}
 *              └─ {global/, node/2/}
 *   node/1/  ──── {global/, node/1/}
 *   node/2/  ──── {global/, node/2/}
 * </pre>
 */
final class RangeSetIndex<M extends WatchedRange.Member<M>> {
    private final Map<KeySelector, WatchedRangeSet<M>> sets = new TreeMap<>();
    private final RangeIndex<Part<M>> parts;
    private long matchedKeys;

    RangeSetIndex(long seed) {
        parts = new RangeIndex<>(seed);
    }

    /** Adds a set unless an equal one exists, and returns the one that is in the index. */
    WatchedRangeSet<M> insert(WatchedRangeSet<M> set) {
        WatchedRangeSet<M> existing = sets.putIfAbsent(set.keys(), set);
        if (existing != null) {
            return existing;
        }
        set.parts = set.keys().parts().map(keys -> new Part<>(set, keys)).toList();
        set.parts.forEach(parts::add);
        return set;
    }

    void remove(WatchedRangeSet<M> set) {
        sets.remove(set.keys());
        set.parts.forEach(parts::remove);
        set.parts = List.of();
    }

    /** Visits the sets that contain the key, each of them once. */
    void match(byte[] key, Consumer<WatchedRange<M>> visitor) {
        matchedKeys++;
        parts.match(key, range -> {
            for (Part<M> part = range.first(); part != null; part = part.next()) {
                if (part.set.visitedFor != matchedKeys) { // patterns can overlap
                    part.set.visitedFor = matchedKeys;
                    visitor.accept(part.set);
                }
            }
        });
    }

    /** Visits the distinct ranges that contain the key. */
    void matchParts(byte[] key, Consumer<WatchedRange<Part<M>>> visitor) {
        parts.match(key, visitor);
    }

    long takePatternSteps() {
        return parts.takePatternSteps();
    }

    boolean isEmpty() {
        return parts.hasNoRanges();
    }
}
