/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.range;

import dev.nightjar.base.KeyPattern;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The keys that are in any of some ranges or match any of some patterns. Immutable and thread-safe.
 *
 * @param patterns distinct and sorted; they may overlap each other and the ranges
 */
public record KeySelector(KeyRangeSet ranges, List<KeyPattern> patterns) implements Comparable<KeySelector> {
    /** Returns the selector of some ranges. */
    public static KeySelector of(KeyRangeSet ranges) {
        return new KeySelector(ranges, List.of());
    }

    /** Returns the selector of one range. */
    public static KeySelector of(KeyRange range) {
        return of(KeyRangeSet.of(range));
    }

    /** Returns the union of ranges and patterns, which may overlap and be in any order. */
    public static KeySelector of(Collection<KeyRange> ranges, Collection<KeyPattern> patterns) {
        return new KeySelector(
                KeyRangeSet.of(ranges), patterns.stream().sorted().distinct().toList());
    }

    /** Returns the number of ranges and patterns. */
    public int size() {
        return ranges.size() + patterns.size();
    }

    /** Returns one selector for each range and pattern. */
    public Stream<KeySelector> parts() {
        return Stream.concat(
                ranges.ranges().stream().map(KeySelector::of),
                patterns.stream().map(pattern -> new KeySelector(KeyRangeSet.EMPTY, List.of(pattern))));
    }

    /** Returns ranges that contain all selected keys: a pattern is replaced by its literal prefix. */
    public KeyRangeSet scope() {
        return patterns.isEmpty()
                ? ranges
                : KeyRangeSet.of(Stream.concat(
                                ranges.ranges().stream(), patterns.stream().map(KeySelector::scopeOf))
                        .toList());
    }

    private static KeyRange scopeOf(KeyPattern pattern) {
        return pattern.wildcardCount() == 0
                ? Objects.requireNonNull(KeyRange.of(pattern.literal(0), new byte[0]))
                : KeyRange.prefix(pattern.literal(0));
    }

    public boolean contains(byte[] key) {
        if (ranges.contains(key)) {
            return true;
        }
        for (KeyPattern pattern : patterns) {
            if (pattern.matches(key)) {
                return true;
            }
        }
        return false;
    }

    /** Like {@link KeyPattern#seek}, for all selected keys. */
    public byte @Nullable [] seek(byte[] key) {
        return KeyPattern.seek(patterns, key, ranges.ceiling(key));
    }

    /** Orders selectors by their ranges, then by their patterns. Consistent with {@link #equals}. */
    @Override
    public int compareTo(KeySelector other) {
        int order = ranges.compareTo(other.ranges);
        return order != 0
                ? order
                : Arrays.compare(patterns.toArray(KeyPattern[]::new), other.patterns.toArray(KeyPattern[]::new));
    }
}
