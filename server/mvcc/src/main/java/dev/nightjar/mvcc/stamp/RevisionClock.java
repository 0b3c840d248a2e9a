/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.stamp;

/**
 * Chooses the revision at which a store continues after it was restored from a backup.
 *
 * <p>That revision must exceed all that clients have seen, including those of earlier restores, which the archive may
 * know nothing about. Only the time is common to all of them, so the revision is read from a counter that advances with
 * the wall clock, faster than a store writes in the long run. What the archive does know overrules a wrong clock.
 *
 * @param offset by how much known revisions were ahead of the counter at their time
 * @param highest the highest known revision
 */
public record RevisionClock(long offset, long highest) {
    /** Knows no revision. */
    public static final RevisionClock INITIAL = new RevisionClock(0, 0);

    private static final long REVISIONS_PER_MILLI = 100;

    /** 2026-01-01 and 2060-01-01. At other times the counter is 0, so that revisions stay far below 2^47. */
    private static final long START_MILLIS = 1_767_225_600_000L;

    private static final long END_MILLIS = 2_840_140_800_000L;

    /** Covers lost changes if the clock is behind. It is small, so that a correct clock passes it in 100 seconds. */
    private static final long MARGIN = 10_000_000;

    private static final long MARGIN_WITHOUT_CLOCK = 1_000_000_000;

    /** Returns the counter at a time in milliseconds since the Unix epoch. */
    public static long at(long millis) {
        return millis < START_MILLIS || millis > END_MILLIS ? 0 : (millis - START_MILLIS) * REVISIONS_PER_MILLI;
    }

    /** Adds a revision that has existed at a time. */
    public RevisionClock including(long revision, long millis) {
        long ahead = at(millis) == 0 ? 0 : Math.ceilDiv(revision - at(millis), MARGIN) * MARGIN;
        return new RevisionClock(Math.max(offset, ahead), Math.max(highest, revision));
    }

    /** Drops the last digits, so that members agree although their archive has grown between their restores. */
    public RevisionClock rounded() {
        return new RevisionClock(offset, highest - highest % MARGIN_WITHOUT_CLOCK);
    }

    /** Returns a revision above all known ones. */
    public long next(long nowMillis) {
        if (at(nowMillis) == 0) {
            return rounded().highest + 2 * MARGIN_WITHOUT_CLOCK;
        }
        long revision = at(nowMillis) + offset;
        return revision > highest ? revision : highest + MARGIN;
    }
}
