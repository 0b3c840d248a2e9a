/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch.match;

import java.util.Arrays;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Finds the watched ranges that contain a key; the counterpart of the key map and interval tree in etcd's
 * {@code watcherGroup}. Each {@link KeyRange.Kind} has its own data structure.
 */
public final class RangeIndex<M extends WatchedRange.Member<M>> {
    private final KeyTable<M> keys;
    private final PrefixTree<M> prefixes = new PrefixTree<>();
    private final IntervalTree<M> intervals;
    private final TreeMap<byte[], WatchedRange<M>> openEnded = new TreeMap<>(Arrays::compareUnsigned);
    private int size;

    /**
     * @param seed a random number unknown to clients, so that they cannot provoke hash collisions or an unbalanced tree
     */
    public RangeIndex(long seed) {
        keys = new KeyTable<>(seed);
        intervals = new IntervalTree<>(seed);
    }

    /** Returns the number of members. */
    public int size() {
        return size;
    }

    /** Adds a member that is in no list. */
    public void add(M member) {
        WatchedRange<M> own = member.range;
        WatchedRange<M> shared = switch (own.kind()) {
            case SINGLE -> keys.insert(own);
            case PREFIX -> prefixes.insert(own);
            case INTERVAL -> intervals.insert(own);
            case OPEN -> openEnded.computeIfAbsent(own.key, _ -> own);
        };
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
            switch (range.kind()) {
                case SINGLE -> keys.remove(range);
                case PREFIX -> prefixes.remove(range);
                case INTERVAL -> intervals.remove(range);
                case OPEN -> openEnded.remove(range.key);
            }
        }
    }

    /** Visits every range that contains the key, in no particular order. */
    public void match(byte[] key, Consumer<WatchedRange<M>> visitor) {
        prefixes.match(key, visitor);
        WatchedRange<M> single = keys.get(key);
        if (single != null) {
            visitor.accept(single);
        }
        intervals.match(key, visitor);
        if (!openEnded.isEmpty()) {
            openEnded.headMap(key, true).values().forEach(visitor);
        }
    }

    /** Visible for testing. */
    boolean hasNoRanges() {
        return keys.isEmpty() && prefixes.isEmpty() && intervals.isEmpty() && openEnded.isEmpty();
    }
}
