/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.auth;

import com.google.protobuf.ByteString;
import dev.nightjar.api.authpb.Permission;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableSet;
import org.jspecify.annotations.Nullable;

/**
 * An immutable union of granted key ranges, stored as sorted intervals that neither overlap nor touch. A lookup is one
 * binary search.
 *
 * <pre>
 *   granted   a     [b, f)   [d, k)   [k, m)   z…
 *   stored    [a, a\0)   [b, m)   [z, unbounded)
 * </pre>
 */
final class KeyRanges {
    /** The range end that means "no upper bound". */
    private static final byte[] UNBOUNDED = {0};

    private static final byte[] FIRST_KEY = {0};
    private static final byte[] EMPTY_KEY = {};

    private final byte[][] starts;
    /** The exclusive end of each interval; null if unbounded. */
    private final byte[] @Nullable [] ends;

    private record Interval(byte[] start, byte @Nullable [] end) {}

    private KeyRanges(List<Interval> merged) {
        this.starts = merged.stream().map(Interval::start).toArray(byte[][]::new);
        this.ends = merged.stream().map(Interval::end).toArray(byte[][]::new);
    }

    static KeyRanges of(List<Permission> permissions) {
        List<Interval> granted = new ArrayList<>(permissions.size());
        for (Permission permission : permissions) {
            byte[] key = permission.getKey().toByteArray();
            granted.add(new Interval(key, end(key, permission.getRangeEnd().toByteArray())));
        }
        granted.sort(Comparator.comparing(Interval::start, Arrays::compareUnsigned));
        List<Interval> merged = new ArrayList<>();
        for (Interval next : granted) {
            Interval last = merged.isEmpty() ? null : merged.getLast();
            if (last == null || (last.end != null && Arrays.compareUnsigned(last.end, next.start) < 0)) {
                merged.add(next);
            } else if (endsAtOrAfter(next.end, last.end)) {
                merged.set(merged.size() - 1, new Interval(last.start, next.end));
            }
        }
        return new KeyRanges(merged);
    }

    /** Returns whether the range can be granted. */
    static boolean isValid(ByteString key, ByteString rangeEnd) {
        byte[] end = rangeEnd.toByteArray();
        return !key.isEmpty()
                && (end.length == 0
                        || Arrays.equals(end, UNBOUNDED)
                        || Arrays.compareUnsigned(key.toByteArray(), end) < 0);
    }

    /**
     * Returns whether every key of a range is covered.
     *
     * @param key the first key; empty, which watches allow, means the smallest possible key
     * @param rangeEnd empty for a single key, a single zero byte for no upper bound
     */
    boolean covers(byte[] key, byte[] rangeEnd) {
        byte[] first = key.length == 0 ? FIRST_KEY : key;
        int index = find(first);
        return index >= 0
                && (rangeEnd.length == 0
                        || endsAtOrAfter(ends[index], Arrays.equals(rangeEnd, UNBOUNDED) ? null : rangeEnd));
    }

    /**
     * Returns whether every key of a set is covered. Costs one search per interval touched, regardless of the size of
     * the set.
     */
    boolean covers(NavigableSet<byte[]> keys) {
        byte[] key = keys.ceiling(EMPTY_KEY);
        while (key != null) {
            int index = find(key);
            if (index < 0) {
                return false;
            }
            byte[] end = ends[index];
            key = end == null ? null : keys.ceiling(end);
        }
        return true;
    }

    /** Returns the index of the interval that contains the key, or -1. */
    private int find(byte[] key) {
        int found = Arrays.binarySearch(starts, key, Arrays::compareUnsigned);
        int index = found >= 0 ? found : -found - 2;
        byte[] end = index < 0 ? key : ends[index];
        return end == null || Arrays.compareUnsigned(key, end) < 0 ? index : -1;
    }

    /** Returns whether {@code end >= other}, where null is unbounded. */
    private static boolean endsAtOrAfter(byte @Nullable [] end, byte @Nullable [] other) {
        return end == null || (other != null && Arrays.compareUnsigned(end, other) >= 0);
    }

    private static byte @Nullable [] end(byte[] key, byte[] rangeEnd) {
        if (rangeEnd.length == 0) {
            return Arrays.copyOf(key, key.length + 1);
        }
        return Arrays.equals(rangeEnd, UNBOUNDED) ? null : rangeEnd;
    }
}
