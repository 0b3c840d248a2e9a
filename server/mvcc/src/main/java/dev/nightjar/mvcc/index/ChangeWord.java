/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

/**
 * Packs the index's metadata about a change into a {@code long}.
 *
 * <pre>
 *   tombstone (1 bit) | leased (1 bit) | record body length (14 bits) | main revision (48 bits)
 * </pre>
 * The length lets a range response be sized without reading its records. It is 0 if unknown or too large.
 */
public final class ChangeWord {

    private static final long TOMBSTONE = 1L << 63;
    private static final long LEASED = 1L << 62;
    private static final int LENGTH_SHIFT = 48;
    private static final int MAX_LENGTH = (1 << 14) - 1;
    private static final long REVISION_MASK = (1L << LENGTH_SHIFT) - 1;

    private ChangeWord() {}

    public static long put(long revision, boolean leased) {
        return leased ? revision | LEASED : revision;
    }

    /** Adds the record's body length to a put's word, if it fits. */
    public static long withLength(long word, int bodyLength) {
        return bodyLength > MAX_LENGTH ? word : word | (long) bodyLength << LENGTH_SHIFT;
    }

    static long withoutLength(long word) {
        return word & ~((long) MAX_LENGTH << LENGTH_SHIFT);
    }

    public static int length(long word) {
        return (int) (word >>> LENGTH_SHIFT) & MAX_LENGTH;
    }

    /** Returns all fields of a change word except the revision. */
    static short attributes(long word) {
        return (short) (word >>> LENGTH_SHIFT);
    }

    static long withAttributes(long word, short attributes) {
        return revision(word) | (long) attributes << LENGTH_SHIFT;
    }

    static long tombstone(long revision) {
        return revision | TOMBSTONE;
    }

    public static long revision(long word) {
        return word & REVISION_MASK;
    }

    public static boolean isTombstone(long word) {
        return word < 0;
    }

    /** Returns whether the change attached the key to a lease. */
    public static boolean isLeased(long word) {
        return (word & LEASED) != 0;
    }
}
