/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.stats;

/** A log-linear histogram of watcher lag in revisions, with a relative error of at most 1/16. Not thread-safe. */
public final class LagHistogram {
    private static final int SUB_BUCKET_BITS = 4;
    private static final int SUB_BUCKETS = 1 << SUB_BUCKET_BITS;

    private final long[] counts = new long[(Long.SIZE - SUB_BUCKET_BITS) * SUB_BUCKETS];
    private long total;
    private long max;

    /** Records a non-negative lag. */
    public void add(long lag) {
        counts[bucketOf(lag)]++;
        total++;
        max = Math.max(max, lag);
    }

    void addAll(LagHistogram other) {
        for (int i = 0; i < counts.length; i++) {
            counts[i] += other.counts[i];
        }
        total += other.total;
        max = Math.max(max, other.max);
    }

    public long total() {
        return total;
    }

    /** Returns an upper bound of a quantile in {@code [0, 1]}, or 0 if the histogram is empty. */
    long quantile(double quantile) {
        long rank = Math.max(1, (long) Math.ceil(quantile * total));
        long cumulative = 0;
        for (int i = 0; i < counts.length && total > 0; i++) {
            cumulative += counts[i];
            if (cumulative >= rank) {
                return Math.min(max, upperBound(i));
            }
        }
        return 0;
    }

    private static int bucketOf(long lag) {
        if (lag < SUB_BUCKETS) {
            return (int) lag;
        }
        int shift = Long.SIZE - 1 - SUB_BUCKET_BITS - Long.numberOfLeadingZeros(lag);
        return (shift << SUB_BUCKET_BITS) + (int) (lag >>> shift);
    }

    private static long upperBound(int bucket) {
        if (bucket < SUB_BUCKETS) {
            return bucket;
        }
        int shift = (bucket >> SUB_BUCKET_BITS) - 1;
        long mantissa = SUB_BUCKETS + (long) (bucket & (SUB_BUCKETS - 1));
        return ((mantissa + 1) << shift) - 1;
    }
}
