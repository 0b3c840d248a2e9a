/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.util.Arrays;
import java.util.Objects;

/**
 * One key, or an interval of keys, in the representation of the etcd API. Use the factory methods.
 *
 * @param key the first key, inclusive
 * @param end the upper bound, exclusive; empty for the single key {@code key}; one zero byte for no upper bound
 */
public record KeyRange(Bytes key, Bytes end) {
    private static final Bytes ZERO = Bytes.of(new byte[1]);

    /** Checks that no component is null. */
    public KeyRange {
        Objects.requireNonNull(key, "key");
        Objects.requireNonNull(end, "end");
    }

    /** Returns the range with exactly one key. */
    public static KeyRange of(Bytes key) {
        return new KeyRange(key, Bytes.EMPTY);
    }

    /** Returns the range with exactly one key, encoded as UTF-8. */
    public static KeyRange of(String key) {
        return of(Bytes.of(key));
    }

    /** Returns the range of all keys that start with a prefix. The empty prefix matches every key. */
    public static KeyRange prefix(Bytes prefix) {
        byte[] end = prefix.toByteArray();
        for (int i = end.length - 1; i >= 0; i--) {
            if (++end[i] != 0) {
                return new KeyRange(prefix, Bytes.of(Arrays.copyOf(end, i + 1)));
            }
        }
        return from(prefix);
    }

    /** Returns the range of all keys that start with a prefix, encoded as UTF-8. */
    public static KeyRange prefix(String prefix) {
        return prefix(Bytes.of(prefix));
    }

    /**
     * Returns the range from {@code first}, inclusive, to {@code end}, exclusive.
     *
     * @throws IllegalArgumentException if the range is empty: {@code end} must be greater than both {@code first} and
     *     the smallest possible key
     */
    public static KeyRange between(Bytes first, Bytes end) {
        Bytes start = from(first).key;
        if (start.compareTo(end) >= 0) {
            throw new IllegalArgumentException("the range from \"" + first + "\" to \"" + end + "\" is empty");
        }
        return new KeyRange(start, end);
    }

    /** Like {@link #between(Bytes, Bytes)}, with keys encoded as UTF-8. */
    public static KeyRange between(String first, String end) {
        return between(Bytes.of(first), Bytes.of(end));
    }

    /** Returns the range of all keys from {@code first} onwards, inclusive. */
    public static KeyRange from(Bytes first) {
        return new KeyRange(first.isEmpty() ? ZERO : first, ZERO);
    }

    /** Returns the range of all keys. */
    public static KeyRange all() {
        return from(Bytes.EMPTY);
    }
}
