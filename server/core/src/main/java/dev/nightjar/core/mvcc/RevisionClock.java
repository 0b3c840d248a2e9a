/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

/**
 * Chooses the revision at which a store continues after it was restored from a backup. Stateless.
 *
 * <p>That revision must exceed all that clients have seen, including those of earlier restores, which the archive may
 * know nothing about. Only the time is common to all of them, so the revision is read from a counter that advances with
 * the wall clock, faster than a store writes in the long run. A wrong clock never yields a revision that the archive
 * has: what the archive is ahead of the counter is added as an <i>offset</i>.
 */
public final class RevisionClock {
    private static final long REVISIONS_PER_MILLI = 100;

    /** 2026-01-01 and 2060-01-01. At other times the counter is 0, so that revisions stay far below 2^47. */
    private static final long START_MILLIS = 1_767_225_600_000L;

    private static final long END_MILLIS = 2_840_140_800_000L;

    /** Offsets are round numbers, so that members that are restored one after the other agree on them. */
    private static final long OFFSET_STEP = 1_000_000_000;

    private RevisionClock() {}

    /** Returns the counter at a time in milliseconds since the Unix epoch. */
    public static long at(long millis) {
        return millis < START_MILLIS || millis > END_MILLIS ? 0 : (millis - START_MILLIS) * REVISIONS_PER_MILLI;
    }

    /** Returns what to add to the counter to exceed a revision that existed at a time, and what has followed it. */
    public static long offset(long revision, long millis, long nowMillis) {
        long ahead = at(millis) < at(nowMillis) ? revision - at(millis) : revision + OFFSET_STEP / 2 - at(nowMillis);
        return Math.ceilDiv(Math.max(0, ahead), OFFSET_STEP) * OFFSET_STEP;
    }
}
