/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import dev.nightjar.Bytes;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.KeyRange;
import dev.nightjar.Subscription;
import dev.nightjar.base.KeyPattern;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The keys of a subscription, for a server that cannot select them itself. Immutable and thread-safe. */
public final class Selection {
    private final List<KeyRange> ranges;
    private final List<KeyPattern> patterns = new ArrayList<>();
    private final List<KeyRange> scope;

    /** @throws InvalidRequestException if a range or pattern is malformed */
    public Selection(Subscription subscription) {
        ranges = disjoint(subscription.ranges());
        List<KeyRange> covered = new ArrayList<>(ranges);
        for (Bytes text : subscription.patterns()) {
            KeyPattern pattern = parse(text, subscription.ranges().size() + patterns.size());
            patterns.add(pattern);
            Bytes prefix = Bytes.of(pattern.literal(0));
            covered.add(pattern.wildcardCount() == 0 ? KeyRange.of(prefix) : KeyRange.prefix(prefix));
        }
        scope = disjoint(covered);
    }

    private static KeyPattern parse(Bytes text, int index) {
        try {
            return KeyPattern.parse(new byte[0], text.toByteArray());
        } catch (IllegalArgumentException e) {
            throw new InvalidRequestException("ranges[" + index + "].pattern: " + e.getMessage());
        }
    }

    /** Returns the ranges, sorted and disjoint. */
    public List<KeyRange> ranges() {
        return ranges;
    }

    /** Returns the patterns in a form that does not depend on their order or spelling. */
    public List<Bytes> patterns() {
        return patterns.stream()
                .sorted()
                .distinct()
                .map(pattern -> Bytes.of(pattern.toText()))
                .toList();
    }

    /** Returns sorted and disjoint ranges that contain all selected keys: a pattern is replaced by its literal prefix. */
    public List<KeyRange> scope() {
        return scope;
    }

    public boolean contains(Bytes key) {
        if (key.equals(rangeCeiling(key))) {
            return true;
        }
        byte[] bytes = key.toByteArray();
        return patterns.stream().anyMatch(pattern -> pattern.matches(bytes));
    }

    /** Returns a key, not below the given one, before which no key is selected; null if none from there on is. */
    public @Nullable Bytes seek(Bytes key) {
        Bytes inRange = rangeCeiling(key);
        byte[] next = KeyPattern.seek(patterns, key.toByteArray(), inRange == null ? null : inRange.toByteArray());
        return next == null ? null : Bytes.of(next);
    }

    private @Nullable Bytes rangeCeiling(Bytes key) {
        for (KeyRange range : ranges) {
            if (endsAfter(range, key)) {
                return range.key().compareTo(key) <= 0 ? key : range.key();
            }
        }
        return null;
    }

    /** Sorts ranges, and joins those that overlap. */
    private static List<KeyRange> disjoint(List<KeyRange> ranges) {
        Deque<KeyRange> result = new ArrayDeque<>();
        for (KeyRange range :
                ranges.stream().sorted(Comparator.comparing(KeyRange::key)).toList()) {
            if (range.key().isEmpty() || !endsAfter(range, range.key())) {
                throw new InvalidRequestException(
                        "the range from \"" + range.key() + "\" to \"" + range.end() + "\" is empty or has no key");
            }
            if (result.isEmpty() || !endsAfter(result.getLast(), range.key())) {
                result.add(range);
            } else if (!isUnbounded(result.getLast()) && endsAfter(range, endOf(result.getLast()))) {
                result.add(new KeyRange(result.removeLast().key(), range.end()));
            }
        }
        return List.copyOf(result);
    }

    public static boolean isUnbounded(KeyRange range) {
        return range.end().equals(KeyRange.all().end());
    }

    /** Returns the end of a range, even if it is a single key. */
    public static Bytes endOf(KeyRange range) {
        return range.end().isEmpty()
                ? Bytes.of(Arrays.copyOf(range.key().toByteArray(), range.key().size() + 1))
                : range.end();
    }

    private static boolean endsAfter(KeyRange range, Bytes key) {
        return isUnbounded(range) || endOf(range).compareTo(key) > 0;
    }
}
