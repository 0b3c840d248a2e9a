/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.range;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.NavigableSet;
import org.jspecify.annotations.Nullable;

/**
 * An immutable union of key ranges, held as a sorted list of ranges that neither overlap nor touch. Thread-safe.
 *
 * <pre>
 *   given       [m, p)  [a, c)  [b, f)  "d"  [p, q)
 *   ranges()    [a, f)  [m, q)
 * </pre>
 */
public final class KeyRangeSet implements Comparable<KeyRangeSet> {
    /** The set without keys, which cannot be watched. */
    public static final KeyRangeSet EMPTY = new KeyRangeSet(List.of());

    private final List<KeyRange> ranges;

    private KeyRangeSet(List<KeyRange> ranges) {
        this.ranges = ranges;
    }

    /** Returns the set of one range. */
    public static KeyRangeSet of(KeyRange range) {
        // The copy does not retain the state of a subclass.
        return new KeyRangeSet(List.of(new KeyRange(range)));
    }

    /** Returns the union of ranges, which may overlap and be in any order. */
    public static KeyRangeSet of(Collection<KeyRange> ranges) {
        List<KeyRange> merged = new ArrayList<>();
        for (KeyRange range : ranges.stream().sorted(KeyRange::compare).toList()) {
            if (merged.isEmpty() || compareBounds(merged.getLast().upperBound(), range.key()) < 0) {
                merged.add(range);
            } else if (compareBounds(merged.getLast().upperBound(), range.upperBound()) < 0) {
                merged.add(KeyRange.between(merged.removeLast().key(), range.upperBound()));
            }
        }
        return new KeyRangeSet(List.copyOf(merged));
    }

    /** Compares keys, with null as the greatest. */
    private static int compareBounds(byte @Nullable [] a, byte @Nullable [] b) {
        return a == null || b == null ? Boolean.compare(a == null, b == null) : Arrays.compareUnsigned(a, b);
    }

    /** Returns the disjoint ranges in ascending order. */
    public List<KeyRange> ranges() {
        return ranges;
    }

    /** Returns the number of disjoint ranges. */
    public int size() {
        return ranges.size();
    }

    public boolean isEmpty() {
        return ranges.isEmpty();
    }

    /** Returns the smallest range that covers this set, which must not be empty. */
    public KeyRange span() {
        return ranges.size() == 1
                ? ranges.getFirst()
                : KeyRange.between(ranges.getFirst().key(), ranges.getLast().upperBound());
    }

    public boolean contains(byte[] key) {
        return find(key) != null;
    }

    /** Returns whether this set has every key of a request's range. For an empty range, it must have the first key. */
    public boolean covers(byte[] key, byte[] rangeEnd) {
        KeyRange wanted = KeyRange.of(key, rangeEnd);
        if (wanted == null) {
            return contains(key);
        }
        KeyRange range = find(wanted.key());
        return range != null && (rangeEnd.length == 0 || compareBounds(range.upperBound(), wanted.upperBound()) >= 0);
    }

    /** Returns whether this set has all the keys. Costs one search per range touched, however many keys there are. */
    public boolean covers(NavigableSet<byte[]> keys) {
        byte[] key = keys.ceiling(new byte[0]);
        while (key != null) {
            KeyRange range = find(key);
            if (range == null) {
                return false;
            }
            byte[] end = range.upperBound();
            key = end == null ? null : keys.ceiling(end);
        }
        return true;
    }

    /** Returns the smallest key of this set from the given one on: the same array if it is in the set; null if none. */
    byte @Nullable [] ceiling(byte[] key) {
        int index = search(key);
        return index >= 0 ? key : ~index < ranges.size() ? ranges.get(~index).key() : null;
    }

    private @Nullable KeyRange find(byte[] key) {
        int index = search(key);
        return index < 0 ? null : ranges.get(index);
    }

    /** Returns the index of the range that contains the key, or the complement of the index of the next range. */
    private int search(byte[] key) {
        int low = 0;
        int high = ranges.size() - 1;
        while (low <= high) {
            int middle = (low + high) >>> 1;
            KeyRange range = ranges.get(middle);
            if (range.contains(key)) {
                return middle;
            }
            if (Arrays.compareUnsigned(key, range.key()) < 0) {
                high = middle - 1;
            } else {
                low = middle + 1;
            }
        }
        return ~low;
    }

    /** Returns the total length of the retained arrays. */
    public int retainedBytes() {
        int bytes = 0;
        for (KeyRange range : ranges) {
            bytes += range.retainedBytes();
        }
        return bytes;
    }

    /** Orders sets by size, then range by range. Consistent with {@link #equals}. */
    @Override
    public int compareTo(KeyRangeSet other) {
        int order = Integer.compare(size(), other.size());
        for (int i = 0; order == 0 && i < size(); i++) {
            order = KeyRange.compare(ranges.get(i), other.ranges.get(i));
        }
        return order;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof KeyRangeSet set && compareTo(set) == 0;
    }

    @Override
    public int hashCode() {
        int hash = 0;
        for (KeyRange range : ranges) {
            hash = 31 * hash + Arrays.hashCode(range.key());
        }
        return hash;
    }
}
