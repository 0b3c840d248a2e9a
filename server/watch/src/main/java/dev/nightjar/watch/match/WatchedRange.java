/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeySelector;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A distinct key range, a {@linkplain WatchedPattern pattern} or a {@linkplain WatchedRangeSet set of them}, and the list of its members. Changes are
 * collected once per range, so a thousand watchers of one key share one {@link Matches}. Inheriting the range instead
 * of referencing it saves an object per watcher.
 */
public sealed class WatchedRange<M extends WatchedRange.Member<M>> extends KeyRange implements PrefixTree.Entry
        permits WatchedPattern, WatchedRangeSet {
    private static final KeyRange SMALLEST = Objects.requireNonNull(KeyRange.of(new byte[0], new byte[0]));

    /**
     * A node of an intrusive doubly linked list, which takes two references per member and removes in constant time.
     */
    public abstract static class Member<M extends Member<M>> {
        WatchedRange<M> range;

        @Nullable
        M next;

        @Nullable
        M previous;

        protected Member(KeySelector keys) {
            if (keys.size() > 1) {
                range = new WatchedRangeSet<>(keys);
            } else {
                range = keys.patterns().isEmpty()
                        ? new WatchedRange<>(keys.ranges().span())
                        : new WatchedPattern<>(keys);
            }
        }

        /** Returns the member's range, which is shared with other members once it has been added to an index. */
        public final WatchedRange<M> range() {
            return range;
        }

        /** Replaces the range of a member that has left its index for good with one that takes next to no memory. */
        public final void dropKeys() {
            range = new WatchedRange<>(SMALLEST);
        }

        public final @Nullable M next() {
            return next;
        }

        /** Inserts a member that is in no list before {@code head}, and returns it as the new head. */
        public static <M extends Member<M>> M push(@Nullable M head, M member) {
            member.next = head;
            if (head != null) {
                head.previous = member;
            }
            return member;
        }

        /** Removes a member from the list that starts at {@code head}, and returns the new head. */
        public static <M extends Member<M>> @Nullable M unlink(@Nullable M head, M member) {
            M next = member.next;
            M previous = member.previous;
            member.next = null;
            member.previous = null;
            if (next != null) {
                next.previous = previous;
            }
            if (previous == null) {
                return next;
            }
            previous.next = next;
            return head;
        }
    }

    @Nullable
    M first;

    @Nullable
    Matches matches;

    /** Cached by {@link KeyTable}, because keys can be long. */
    int keyHash;

    private long minRevision;

    WatchedRange(KeyRange range) {
        super(range);
    }

    /** Returns the watched keys. */
    public KeySelector keys() {
        return KeySelector.of(this);
    }

    public @Nullable M first() {
        return first;
    }

    /** Returns what the current {@link MatchCollector} has found in this range, or null. */
    public @Nullable Matches matches() {
        return matches;
    }

    /** Returns the revision below which changes are ignored; 0 unless set. */
    public long minRevision() {
        return minRevision;
    }

    public void setMinRevision(long revision) {
        minRevision = revision;
    }
}
