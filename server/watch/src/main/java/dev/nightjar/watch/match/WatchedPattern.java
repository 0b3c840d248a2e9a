/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import dev.nightjar.base.KeyPattern;
import dev.nightjar.mvcc.range.KeyRangeSet;
import dev.nightjar.mvcc.range.KeySelector;
import java.util.List;

/** A distinct pattern and the list of its members. Its range is that of the literal prefix, and is never used for matching. */
final class WatchedPattern<M extends WatchedRange.Member<M>> extends WatchedRange<M> {
    final KeyPattern pattern;

    /** @param keys one pattern */
    WatchedPattern(KeySelector keys) {
        super(keys.scope().span());
        pattern = keys.patterns().getFirst();
    }

    @Override
    public KeySelector keys() {
        return new KeySelector(KeyRangeSet.EMPTY, List.of(pattern));
    }
}
