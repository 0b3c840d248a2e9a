/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.stamp;

/**
 * Chooses the revision at which a store continues after it was restored from a backup.
 *
 * <p>That revision must exceed all that clients have seen, including the changes that were not uploaded. But some
 * programs fail beyond 2<sup>31</sup>, so the store skips only what it can plausibly have used since its last upload.
 * The bump grows with the time since that upload, and faster than the store creates revisions. A second restore from
 * the same backup therefore also starts above the revisions of the store that was restored first.
 *
 * @param highest the highest revision in the backup
 * @param millis the time of the last upload, in milliseconds since the Unix epoch
 * @param peakPerHour the highest recent write rate that the backup shows, in revisions
 * @param averagePerHour the write rate over the whole backup
 */
public record RevisionBump(long highest, long millis, long peakPerHour, long averagePerHour) {

    /** Covers a burst of writes that the backup does not show. */
    private static final long MARGIN = 3_000_000;

    /**
     * The factor for the logarithm of the minutes since the last upload. This term separates the revisions of restores
     * that follow each other closely.
     */
    private static final long RECENCY_WEIGHT = 1_000_000;

    /**
     * The peak write rate is assumed to last this long, so that the rate of one bulk load is not extrapolated over
     * months.
     */
    public static final long PEAK_HOURS = 6;

    private static final long PEAK_FACTOR = 10;
    private static final long AVERAGE_FACTOR = 2;
    private static final long MIN_REVISIONS_PER_HOUR = 3600;

    /** These two limit the effect of a wrong clock. */
    private static final double MAX_HOURS = 5 * 365 * 24;

    private static final long MAX_AMOUNT = 1L << 44;

    /**
     * Returns how many revisions to skip. If the clock is behind the time of the last upload, the absolute difference
     * is used.
     */
    public long amount(long nowMillis) {
        double minutes = Math.abs(nowMillis - millis) / 60_000.0;
        double hours = 1 + Math.min(minutes / 60, MAX_HOURS);
        double used = Math.min(hours, PEAK_HOURS) * PEAK_FACTOR * peakPerHour
                + hours * (AVERAGE_FACTOR * averagePerHour + MIN_REVISIONS_PER_HOUR);
        return Math.min(MAX_AMOUNT, (long) (MARGIN + RECENCY_WEIGHT * Math.log1p(minutes) + used));
    }

    /** Returns the revision at which to continue. */
    public long next(long nowMillis) {
        return highest + amount(nowMillis);
    }
}
