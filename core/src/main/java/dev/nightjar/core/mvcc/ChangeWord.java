/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

/**
 * What the index knows of a change, in one number:
 * {@code tombstone (1 bit) | leased (1 bit) | length of the record's body (14 bits) | main revision (48 bits)}. The
 * length is 0 if it is not known, or does not fit. With it a range is measured without a look at the records.
 * Stateless.
 */
public final class ChangeWord {

    private static final long TOMBSTONE = 1L << 63;
    private static final long LEASED = 1L << 62;
    private static final int LENGTH_SHIFT = 48;
    private static final int MOST_LENGTH = (1 << 14) - 1;
    private static final long REVISION = (1L << LENGTH_SHIFT) - 1;

    private ChangeWord() {}

    public static long put(long revision, boolean leased) {
        return leased ? revision | LEASED : revision;
    }

    /** The word of a put whose record has been measured. */
    public static long withLength(long word, int bodyLength) {
        return bodyLength > MOST_LENGTH ? word : word | (long) bodyLength << LENGTH_SHIFT;
    }

    static long withoutLength(long word) {
        return word & ~((long) MOST_LENGTH << LENGTH_SHIFT);
    }

    public static int length(long word) {
        return (int) (word >>> LENGTH_SHIFT) & MOST_LENGTH;
    }

    static long tombstone(long revision) {
        return revision | TOMBSTONE;
    }

    public static long revision(long word) {
        return word & REVISION;
    }

    public static boolean isTombstone(long word) {
        return word < 0;
    }

    /** Whether the change attached the key to a lease. */
    public static boolean isLeased(long word) {
        return (word & LEASED) != 0;
    }
}
