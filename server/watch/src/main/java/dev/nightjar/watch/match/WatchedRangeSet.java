/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeyRangeSet;
import java.util.List;

/**
 * A distinct set of two or more ranges and the list of its members. As a {@link KeyRange} it is the span of the set,
 * which is never used for matching: while the set is in a {@link RangeIndex}, each of its ranges is indexed as a
 * {@link Part}.
 */
final class WatchedRangeSet<M extends WatchedRange.Member<M>> extends WatchedRange<M> {
    /** The index entry for one range of a set. */
    static final class Part<M extends Member<M>> extends Member<Part<M>> {
        final WatchedRangeSet<M> set;

        Part(WatchedRangeSet<M> set, KeyRange range) {
            super(KeyRangeSet.of(range));
            this.set = set;
        }
    }

    private final KeyRangeSet keys;

    /** Empty unless the set is in an index. */
    List<Part<M>> parts = List.of();

    WatchedRangeSet(KeyRangeSet keys) {
        super(keys.span());
        this.keys = keys;
    }

    @Override
    public KeyRangeSet keys() {
        return keys;
    }
}
