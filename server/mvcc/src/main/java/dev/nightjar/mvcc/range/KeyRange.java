/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.range;

import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An immutable range of keys, which compare as unsigned bytes.
 *
 * <p>The API expresses a prefix as an ordinary range. It is detected here because prefixes match faster and need no end
 * array:
 *
 * <pre>
 *   key "foo"  end ""      SINGLE    exactly "foo"
 *   key "foo"  end "fop"   PREFIX    keys that start with "foo"
 *   key "foo"  end 0x00    OPEN      keys >= "foo"
 *   key "foo"  end "zoo"   INTERVAL  keys >= "foo" and below "zoo"
 * </pre>
 */
public class KeyRange {
    /** The shape of a range. */
    public enum Kind {
        SINGLE,
        PREFIX,
        OPEN,
        INTERVAL
    }

    private static final byte[] ZERO = {0};
    private static final byte[] NO_END = {};

    private final byte[] key;
    private final byte[] end;
    private final Kind kind;

    private KeyRange(byte[] key, byte[] end, Kind kind) {
        this.key = key;
        this.end = end;
        this.kind = kind;
    }

    /** Creates a copy that shares the arrays. */
    protected KeyRange(KeyRange other) {
        this(other.key, other.end, other.kind);
    }

    /**
     * Interprets the {@code key} and {@code range_end} of a request. An empty key means one zero byte.
     *
     * @return null if the range is empty
     */
    public static @Nullable KeyRange of(byte[] key, byte[] rangeEnd) {
        byte[] from = key.length == 0 ? ZERO : key;
        if (rangeEnd.length == 0) {
            return new KeyRange(from, NO_END, Kind.SINGLE);
        }
        if (rangeEnd.length == 1 && rangeEnd[0] == 0) {
            return new KeyRange(from, NO_END, Kind.OPEN);
        }
        if (Arrays.compareUnsigned(from, rangeEnd) >= 0) {
            return null;
        }
        return Arrays.equals(rangeEnd, prefixEnd(from))
                ? new KeyRange(from, NO_END, Kind.PREFIX)
                : new KeyRange(from, rangeEnd, Kind.INTERVAL);
    }

    /** Returns the range of the keys with a prefix, which may be empty. */
    public static KeyRange prefix(byte[] prefix) {
        byte[] end = prefixEnd(prefix);
        return between(prefix, end.length == 0 ? null : end);
    }

    /** Returns the range between two bounds, which must be in ascending order. A null upper bound is open-ended. */
    static KeyRange between(byte[] key, byte @Nullable [] upperBound) {
        return Objects.requireNonNull(of(key, upperBound == null ? ZERO : upperBound));
    }

    public final Kind kind() {
        return kind;
    }

    public final byte[] key() {
        return key;
    }

    /** Returns the {@code range_end} that a request for this range would have. */
    public final byte[] rangeEnd() {
        return switch (kind) {
            case SINGLE, INTERVAL -> end;
            case PREFIX -> prefixEnd(key);
            case OPEN -> ZERO;
        };
    }

    /** Returns the exclusive end of an {@link Kind#INTERVAL}. */
    public final byte[] intervalEnd() {
        if (kind != Kind.INTERVAL) {
            throw new IllegalStateException("not an interval: " + kind);
        }
        return end;
    }

    /** Returns the smallest key above the range, or null if the range is open-ended. */
    public final byte @Nullable [] upperBound() {
        return switch (kind) {
            case SINGLE -> Arrays.copyOf(key, key.length + 1);
            case PREFIX -> prefixEnd(key);
            case OPEN -> null;
            case INTERVAL -> end;
        };
    }

    /** Returns the total length of the retained arrays. */
    public final int retainedBytes() {
        return key.length + end.length;
    }

    public final boolean contains(byte[] candidate) {
        return switch (kind) {
            case SINGLE -> Arrays.equals(key, candidate);
            case PREFIX ->
                candidate.length >= key.length && Arrays.equals(key, 0, key.length, candidate, 0, key.length);
            case OPEN -> Arrays.compareUnsigned(key, candidate) <= 0;
            case INTERVAL -> Arrays.compareUnsigned(key, candidate) <= 0 && Arrays.compareUnsigned(candidate, end) < 0;
        };
    }

    /** Orders ranges by key. Ranges with the same key are ordered by kind, and intervals by their end. */
    public static int compare(KeyRange a, KeyRange b) {
        int byKey = Arrays.compareUnsigned(a.key, b.key);
        if (byKey != 0) {
            return byKey;
        }
        return a.kind == b.kind ? Arrays.compareUnsigned(a.end, b.end) : a.kind.compareTo(b.kind);
    }

    /** Returns the smallest key above all keys with this prefix, or an empty array if there is none. */
    private static byte[] prefixEnd(byte[] key) {
        int length = key.length;
        while (length > 0 && key[length - 1] == (byte) 0xff) {
            length--;
        }
        byte[] end = Arrays.copyOf(key, length);
        if (length > 0) {
            end[length - 1]++;
        }
        return end;
    }
}
