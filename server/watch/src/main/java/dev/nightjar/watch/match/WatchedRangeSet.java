/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeySelector;
import java.util.List;

/**
 * A distinct set of two or more ranges or patterns, and the list of its members. As a {@link KeyRange} it is the span of the set,
 * which is never used for matching: while the set is in a {@link RangeIndex}, each of them is indexed as a
 * {@link Part}.
 */
final class WatchedRangeSet<M extends WatchedRange.Member<M>> extends WatchedRange<M> {
    /** The index entry for one range or pattern of a set. */
    static final class Part<M extends Member<M>> extends Member<Part<M>> {
        final WatchedRangeSet<M> set;

        Part(WatchedRangeSet<M> set, KeySelector keys) {
            super(keys);
            this.set = set;
        }
    }

    private final KeySelector keys;

    /** Empty unless the set is in an index. */
    List<Part<M>> parts = List.of();

    /** The number of the last key for which {@link RangeSetIndex#match} has visited this set. */
    long visitedFor;

    WatchedRangeSet(KeySelector keys) {
        super(keys.scope().span());
        this.keys = keys;
    }

    @Override
    public KeySelector keys() {
        return keys;
    }
}
