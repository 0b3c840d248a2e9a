/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.model;

import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeyRangeSet;
import dev.nightjar.mvcc.range.KeySelector;
import org.jspecify.annotations.Nullable;

/**
 * A request to create a watcher. The watcher retains the arrays of the ranges, so they must not be modified.
 *
 * <p>A watcher with several ranges or patterns has one position in history. It receives the events of each transaction in one
 * response, once each and in their original order.
 *
 * @param keys the keys to watch; an empty selector is rejected
 * @param startRevision inclusive; 0 for the next write
 * @param watchId 0 to assign an ID automatically
 */
public record WatchCreate(KeySelector keys, long startRevision, long watchId, WatchOptions options) {
    /**
     * Creates a request for one range in etcd's notation.
     *
     * @param rangeEnd exclusive; empty for a single key, one zero byte for all keys from {@code key} on
     */
    public WatchCreate(byte[] key, byte[] rangeEnd, long startRevision, long watchId, WatchOptions options) {
        this(toSelector(KeyRange.of(key, rangeEnd)), startRevision, watchId, options);
    }

    private static KeySelector toSelector(@Nullable KeyRange range) {
        return range == null ? KeySelector.of(KeyRangeSet.EMPTY) : KeySelector.of(range);
    }
}
